package ownership

import (
	"cmp"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// Time is a reading of a node's monotonic clock. It is always positive. Readings
// of different nodes are never compared.
type Time = time.Duration

// Never is later than every Time.
const Never Time = 1 << 62

const (
	minLease = 300 * time.Millisecond
	maxLease = 16 * minLease
	// roundTripsPerLease is how many round trips a lease should outlast.
	roundTripsPerLease = 6
	// A cluster of more than smallCluster voters has a lease of at least
	// largeClusterLease, which slows its heartbeats. It has watchers instead.
	smallCluster      = 10
	largeClusterLease = 8 * minLease
	// quickRounds and costPerPeer bound the heartbeats that carry news; see beatSoon.
	quickRounds = 3
	costPerPeer = 15 * time.Millisecond
)

// Timing is the source of every interval in the protocol.
type Timing struct {
	// Deadline is how long a check waits for another node.
	Deadline time.Duration
	// EvictAfter is how long a member may be down before it is evicted.
	EvictAfter time.Duration
	// DeadAfter is how long it may take to learn whether a missing node has ended or is only slow.
	DeadAfter time.Duration
	// FullAfter is how long nodes without a quorum wait before they admit available limits in full.
	FullAfter time.Duration
	// AwaitMajority extends that wait to EvictAfter while most voters are missing and some may run.
	AwaitMajority bool
}

// NewTiming returns the timing for the settings cluster.deadline and cluster.evict_after.
// evictAfter is 0 if the user has not set it.
func NewTiming(deadline, evictAfter time.Duration) Timing {
	t := Timing{Deadline: deadline, EvictAfter: cmp.Or(evictAfter, timing.EvictAfter), AwaitMajority: evictAfter != 0}
	t.DeadAfter = min(5*time.Second, t.EvictAfter)
	t.FullAfter = min(14*time.Second, t.EvictAfter) // about 15 s with the time to notice and to agree
	return t
}

func (t Timing) validate() error {
	switch {
	case t.Deadline <= 0:
		return fmt.Errorf("cluster.deadline must be positive, got %v", t.Deadline)
	case t.EvictAfter < time.Second:
		return fmt.Errorf("cluster.evict_after must be at least 1s, got %v", t.EvictAfter)
	case t.DeadAfter <= 0 || t.FullAfter < t.DeadAfter || t.EvictAfter < t.FullAfter:
		return fmt.Errorf("invalid timing %+v: want 0 < DeadAfter <= FullAfter <= EvictAfter", t)
	}
	return nil
}

// lease returns a lease that outlasts several round trips, and the deadline up to a second.
// It grows by doubling, so that small changes of the round trip need no reconfiguration.
func (t Timing) lease(voters int, roundTrip time.Duration) lease {
	d := minLease
	if voters > smallCluster {
		d = largeClusterLease
	}
	needed := max(t.coveredDeadline(), roundTripsPerLease*roundTrip)
	for d < needed && d < maxLease {
		d *= 2
	}
	return lease(d)
}

// coveredDeadline is the part of the deadline that a lease must outlast.
func (t Timing) coveredDeadline() time.Duration { return min(t.Deadline, time.Second) }

// shortLease returns what a watcher grants a neighbor with the given mean round trip.
func (t Timing) shortLease(long lease, roundTrip time.Duration) time.Duration {
	return max(4*long.watchBeat(), t.coveredDeadline(), 12*roundTrip)
}

// Lease returns the shortest lease of a cluster of that many voters.
func (t Timing) Lease(voters int) time.Duration { return t.lease(voters, 0).granted() }

// towardTick returns the time that is d after now, or up to a tenth of d earlier. Heartbeats that are sent at
// such times soon reach a multiple of [timing.Tick], and stay there. The driver does its other work then.
func towardTick(now Time, d time.Duration) Time {
	latest := now + d
	earliest := latest - d/10
	return max(latest.Truncate(timing.Tick), earliest)
}

// lease is the duration of a lease. The short intervals are fractions of it.
type lease time.Duration

// granted is how long a voter honours a grant, and how long a peer may be silent.
func (l lease) granted() time.Duration { return time.Duration(l) }

// usable is how long the holder relies on a grant.
func (l lease) usable() time.Duration { return l.granted() - maxDrift(l.granted()) }

// maxDrift is how far two clocks can diverge in d, if their rates differ by up to 6%.
func maxDrift(d time.Duration) time.Duration { return d / 16 }

// heartbeat is the interval between heartbeats. A renewal takes up to two. A long lease
// still leaves a second for stalls with fewer heartbeats, which saves large clusters CPU.
func (l lease) heartbeat() time.Duration {
	if l.granted() >= largeClusterLease {
		return time.Duration(l / 4)
	}
	return time.Duration(l / 6)
}

// watchBeat is the interval between the heartbeats of neighbors.
func (l lease) watchBeat() time.Duration { return time.Duration(l / 24) }

// roundTripStep is how much one heartbeat may raise a small estimate of the round trip.
func (l lease) roundTripStep() time.Duration { return time.Duration(l / 150) }

// coalesce is the least interval between heartbeats that carry news.
func (l lease) coalesce() time.Duration { return time.Duration(l / 60) }

// transferPause is the pause after a batch of transfers.
func (l lease) transferPause() time.Duration { return time.Duration(l / 60) }

// reconnect is the least time for which a node that has regained a quorum waits for further peers
// before it proposes to remove any.
func (l lease) reconnect() time.Duration { return time.Duration(l / 2) }

// ballot is the time allowed for a Paxos round. Later rounds get more, so that one
// succeeds however slow the network and the disks are.
func (l lease) ballot(round uint64) time.Duration {
	const longestRound = 32
	return time.Duration(l/2) * time.Duration(min(round, longestRound))
}

// brokenLink is how long a voter with a broken link waits before it withdraws. Each
// place in the order leaves time for the previous one to be removed.
func (l lease) brokenLink(place int) time.Duration {
	return time.Duration(2*l) * time.Duration(place+1)
}
