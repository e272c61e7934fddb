package policy

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Observer receives a node's events; package observe turns them into metrics. Its methods
// are called during checks, so they must be quick and safe for concurrent use.
type Observer interface {
	// Decision reports one policy's outcome for a check: "allowed", "denied", "shadow_denied" or
	// "error". It is not called for peeks, resets or canceled checks. policyName is "inline" for
	// every inline limit.
	Decision(policyName, outcome string, source limiter.Source)
	// Denied is called for each limit that denied a request, including those in shadow.
	Denied(policyName, limitName string)
	// UnknownTier reports a request that names a tier that the policy does not have.
	UnknownTier(policyName string)
	// QuotaUsed reports the fraction of a quota, 0 to 1, that a key has used after a check or
	// settlement. rest is the time until the quota's period ends, or limiter.Never.
	QuotaUsed(policyName, limitName string, ratio float64, rest time.Duration)
	// Settlement reports the outcome of one attempt to settle a receipt: "settled", "refused" (a
	// retry will not help) or "failed". It is not called for canceled attempts.
	Settlement(outcome string)
	// Forward reports the outcome of one call to another node; see cluster.Forwarded.
	Forward(outcome string)
}

// DetailObserver is an Observer that receives further events. A node reads the clock for
// CheckDuration only if its Observer implements this interface.
type DetailObserver interface {
	Observer
	// CheckDuration reports how long it took to decide the given number of checks: one, or a batch.
	// Each attempt of Wait is a check; the pauses between them are not included.
	CheckDuration(took time.Duration, checks int)
	// NearLimit is called with a Decision whose key has used at least 90% of a limit.
	// keyHash is a part of the key's fingerprint, and is uniformly distributed.
	NearLimit(policyName string, keyHash uint64)
	// CheckCancelled reports a check that its caller canceled before it was decided.
	CheckCancelled()
	// SettlementCancelled reports a settlement that its caller canceled before it was done.
	SettlementCancelled()
}
