package replication

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// turbulence records when the cluster last changed.
//
// On a busy host an ownership lease lapses or a peer falls silent for a moment, and soon an owner can
// decide again. So for a short time after such a change, a call that would be refused or decided from a
// share is told to try again. Checks read this state without the lock.
type turbulence struct {
	*env

	// wait is the length of that time. It is also how long calls wait for a silent peer; see limiter.PeerPatience.
	wait atomic.Int64
	// changed is when the ownership lease, the reachable peers or the configuration last changed.
	changed atomic.Int64
	// leased says whether the node had an ownership lease at the last publication.
	leased atomic.Bool
}

func (t *turbulence) setWait(wait time.Duration) { t.wait.Store(int64(wait)) }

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
	return t.now()-at < wait+t.meter.Load().Slack()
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

	// Busy nodes can lack an ownership lease for as long as their load lasts, although a quorum of them is alive.
	slack := t.meter.Refresh().Slack()
	keptOut := r.Stalled() && !r.IsVoter() // by full disks, however long the call waits
	onlySlow := slack > 0 && r.AwaitsLease(t.now()) && !keptOut
	if onlySlow || t.recentlyChanged() {
		return true
	}

	// The tests above miss this order of events:
	//
	//  1. The call reads r, whose ownership lease is about to end.
	//  2. That lease ends, so the call finds no owner in r.
	//  3. The driver publishes a renewed lease. Both publications had one, so note sees no change.
	//  4. recentlyChanged finds the renewed lease valid, and reports false.
	//
	// r is then outdated, and another attempt may succeed. This test comes last, because step 3 can happen
	// at any time before step 4.
	return r != t.published.Load()
}
