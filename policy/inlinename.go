package policy

import (
	"strings"
)

// IsInline reports whether a name has the form "inline:NAME". Such a name stands for a [Inline],
// which is not among the configured policies.
func IsInline(policyName string) bool { return strings.HasPrefix(policyName, InlinePrefix) }
