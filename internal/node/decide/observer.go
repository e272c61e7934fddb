package decide

import (
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/limiter"
)

// CheckObserver is an optional interface of an Observer.
//
// It is called once for each check, at the node that received it, however many policies
// applied. It is not called for peeks, resets, invalid requests, cancelled checks, or the denied
// attempts of a caller that waits and retries.
type CheckObserver interface {
	// CheckOutcome receives an [Outcome].
	CheckOutcome(outcome string)
}

// KeyObserver is an optional interface of an Observer. It is called for the same checks as a
// [CheckObserver], once for each policy that has a key for the request.
type KeyObserver interface {
	// RecordKey must copy c.Key and c.InlineName to keep them.
	RecordKey(c topkeys.Check)
}

// MissingKeyObserver is an optional interface of an Observer.
type MissingKeyObserver interface {
	// MissingKey is called for a check that has no value for a part of the policy's key.
	MissingKey(policyName string)
}

// DegradedObserver is an optional interface of an Observer.
type DegradedObserver interface {
	// Degraded is called for each policy's decision, and each call of a listener, that the key's owner has not made.
	Degraded(cause limiter.Cause, source limiter.Source)
}

// Outcome is the result of a check or decision, as a metric label.
type Outcome string

// The outcomes.
const (
	Allowed Outcome = "allowed"
	Denied  Outcome = "denied"
	// ShadowDenied means that a limit was exceeded and the request was allowed anyway.
	ShadowDenied Outcome = "shadow_denied"
	// Failed means that nothing could be counted.
	Failed Outcome = "error"
)
