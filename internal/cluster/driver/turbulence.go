package driver

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// turbulence records when the cluster last changed.
//
// On a busy host a lease lapses or a peer falls silent for a moment, and soon an owner can decide
// again. So for a short time after such a change, a call that would be refused or decided from a
// share is told to try again. Checks read this state without the lock.
type turbulence struct {
	*env

	// wait is the length of that time. It is also how long calls wait for a silent peer; see latereply.Patience.
	wait atomic.Int64
	// changed is when the lease, the reachable peers or the configuration last changed.
	changed atomic.Int64
	// leased says whether the node had a lease at the last publication.
	leased atomic.Bool
}

// note compares a new authority with the previous one, which may be nil.
func (t *turbulence) note(now ownership.Time, previous, next *routing) {
	leased := next.HasLease(ownership.Primary, now)
	changed := previous == nil ||
		leased != t.leased.Load() ||
		!slices.Equal(previous.Reachable(), next.Reachable()) ||
		previous.Config(ownership.Primary) != next.Config(ownership.Primary)
	if changed {
		t.changed.Store(int64(now))
	}
	t.leased.Store(leased)
}

// recentlyChanged reports whether the ownership lease, the reachable peers or the configuration
// changed recently, or the lease has expired since the last publication.
func (t *turbulence) recentlyChanged() bool {
	unnoticed := t.leased.Load() && !t.published.Load().HasLease(ownership.Primary, t.now())
	return unnoticed || t.isRecent(ownership.Time(t.changed.Load()))
}

// isRecent reports whether at is within turbulence.wait plus the load's slack.
func (t *turbulence) isRecent(at ownership.Time) bool {
	wait := time.Duration(t.wait.Load())
	return t.now()-at < wait+t.o.Meter.Load().Slack()
}

// awaitsCounts reports whether a call should try again, although the owner of a partition with a gap
// could decide it from its share.
//
// Members that were removed by mistake soon bring the counts back, so a new gap is worth a wait. But
// a large recovery keeps changing the cluster, and calls that waited for its end would be refused.
func (t *turbulence) awaitsCounts(r *routing, decision *ownership.Decision, call *limiter.Call) bool {
	return t.isRecent(decision.GapSince) && t.shouldRetry(r, call)
}

// shouldRetry reports whether a call that no owner can decide according to r should try again.
func (t *turbulence) shouldRetry(r *routing, call *limiter.Call) bool {
	if call.Purpose != limiter.ForCheck {
		return false
	}

	// Busy nodes can lack a lease for as long as their load lasts, although a quorum of them is alive.
	slack := t.o.Meter.Refresh().Slack()
	onlySlow := slack > 0 && r.AwaitsLease(t.now())
	if onlySlow || t.recentlyChanged() {
		return true
	}

	// The call read r, the lease in r ended, and the driver has published a renewal. No publication was
	// without a lease, so nothing counts as changed. This comes last, because the renewal can happen at any time.
	return r != t.published.Load()
}
