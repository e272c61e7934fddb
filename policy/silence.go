package policy

import (
	"fmt"
	"time"
)

// SilenceFix says what to do about a SilenceProblem.
const SilenceFix = "if a deploy has renamed the limit, set its overrides again under the name that `murmurate why KEY` shows, and remove the old ones; " +
	"for names that last, see docs/reference/inline.md#names"

// SilenceProblem describes a limit that has overrides, and seems abandoned.
func SilenceProblem(s Silence) string {
	length := fmt.Sprintf("%d min", s.For/time.Minute)
	if s.For >= 2*time.Hour {
		length = fmt.Sprintf("%d hours", s.For/time.Hour)
	}
	text := fmt.Sprintf("%s has overrides, but has had no check for %s", s.Policy, length)
	if s.Successor != "" {
		text += fmt.Sprintf("; %s gets checks, and may be its new name unless it belongs to another service", s.Successor)
	}
	return text
}
