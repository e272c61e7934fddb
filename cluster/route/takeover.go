package route

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// maxResends is how often a durable call is sent again after an attempt has ended in doubt. That is
// enough for a failover, and does not multiply the load on a failing disk.
const maxResends = 2

// awaitsTakeover reports whether the call should wait for a standby to take over, because the member
// that was tried last has only just failed.
func (rt *retrier) awaitsTakeover(v *cluster.View) bool {
	call := rt.job.Call
	if call.Purpose != limiter.ForCheck || call.Op == limiter.Refund {
		return false // only the calls that a client has asked for are worth the wait
	}
	if time.Until(rt.stageEnd()) <= timing.ReplicaWait {
		return false // prepareFallback needs the remaining time to read the replica
	}

	inLedger := hasTicket(call)
	if call.Op == limiter.Settle && !inLedger {
		// The standby may lack the latest charges, and would use up the receipt without a refund.
		// The caller repeats a settlement, and the owner may be back by then.
		return false
	}

	slack := rt.load.Slack()
	died := v.LostWithin(rt.to, timing.Deadline+slack)
	// Idle nodes replace a member that hangs before its session gives up on it. Busy ones have a longer
	// ownership lease, so the session can give up while the takeover is still to come.
	hangs := slack > 0 && v.Answered(rt.to, timing.Overtime+slack)
	return (died || hangs) && rt.router.locator.Standby(call.Subject) != ""
}

// mayResend reports whether a call may be sent again after its latest attempt has ended with err.
func (rt *retrier) mayResend(v *cluster.View, err error) bool {
	call := rt.job.Call
	if !leavesDoubt(err) {
		return false // a refusal is final
	}
	repeatable := call.Op.Properties().Repeatable
	if isStamped(call) {
		return (repeatable || hasTicket(call)) && rt.doubts <= maxResends
	}

	// The dead owner may have charged an ordinary Take and replicated it, so a second attempt can count
	// twice. That is accepted only if the share would decide otherwise, because the share's charge would
	// be added to the counter too.
	brokeOnce := rt.doubts == 1 && !v.Reaches(rt.to)
	return (repeatable || call.Op == limiter.Take) && rt.fallsToShare() && brokeOnce && rt.awaitsTakeover(v)
}
