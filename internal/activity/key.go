package activity

import "time"

// Kind says what a counter counts. Its values travel between nodes.
type Kind string

const (
	// Checks counts whole checks. Name is the outcome.
	Checks Kind = "checks"
	// Decisions counts the decisions of Policy. Name is the outcome.
	Decisions Kind = "decisions"
	// Denials counts the denials of the limit Name of Policy.
	Denials Kind = "denials"
	// DeniedBy counts each denied check once, under the Policy and the limit Name that have denied it longest.
	// Name can also be Blocked, Paused or empty.
	DeniedBy Kind = "denied_by"
	// ShadowDeniedBy is the same for the checks that only policies in shadow mode have denied.
	ShadowDeniedBy Kind = "shadow_denied_by"
	// Latency counts the checks that took longer than Above, and at most UpTo. The two are
	// equal for the last bucket, which has no upper bound.
	Latency Kind = "latency"
)

// Blocked and Paused stand for a limit in the Name of a DeniedBy. Neither is a valid name.
const (
	Blocked = "(blocked)"
	Paused  = "(paused)"
)

// Key names a counter.
type Key struct {
	Kind   Kind          `json:"kind"`
	Policy string        `json:"policy,omitempty"`
	Name   string        `json:"name,omitempty"`
	Above  time.Duration `json:"above,omitempty"`
	UpTo   time.Duration `json:"up_to,omitempty"`
}
