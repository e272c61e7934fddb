package topkeys

import "github.com/murmurate/murmurate/limiter"

// Check is what one policy decided about one key.
type Check struct {
	// Policy is the policy's name, or policy.InlineName for a limit that the caller brought.
	Policy string
	// InlineName is the name of such a limit.
	InlineName string
	// Fingerprint is the one that resets and overrides accept.
	Fingerprint limiter.Subject
	Key         string

	// Denied is set if the policy denied the check or, with Shadow, would have.
	Denied, Shadow bool
	// Limit names the limit that denied. It is empty if an override blocks the key.
	Limit string
}
