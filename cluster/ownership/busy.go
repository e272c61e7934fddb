package ownership

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// A node that waits for its own processor reads and sends its messages late. It says so in its
// heartbeats, and both ends then allow more time before they take silence for a failure.
//
// The load only delays suspicions, ballots and joins, and asks for a longer lease in the next epoch. It does
// not change when a lease ends, so a wrong value cannot give a partition two owners.

// slack returns how much longer than usual an exchange with the busiest peer may take.
func (l Load) slack() time.Duration { return timing.Slack(l.Delay, l.PeerDelay) }

// slack returns how much longer than usual an exchange with p may take.
func (g *group) slack(p *peer) time.Duration {
	var reported time.Duration
	if h := p.beat.Health; h != nil {
		reported = h.Delay
	}
	return timing.Slack(g.load.Delay, reported)
}

// grace returns how much longer than a lease p may be silent. A load begins before the lease has grown,
// and removing a live owner would lose its latest counts.
func (g *group) grace(p *peer) time.Duration {
	if g.knownDead(p.ID) {
		return 0
	}
	return max(minLease+g.slack(p)-g.lease().granted(), 0)
}

// busyRoundTrip returns the round trip that this node's lease must allow for because of its load.
// Measured round trips rise too slowly for a load that begins at once.
func (g *group) busyRoundTrip() time.Duration {
	if g.hasLease() {
		return 0 // a short delay is not worth an epoch, nor slower failovers
	}
	return roundTripWith(g.load.Delay)
}

// roundTripWith returns the round trip of a node with that delay, which waits both to send and to read.
func roundTripWith(delay time.Duration) time.Duration { return 2 * delay }

// tooBusyToJoin reports whether a candidate with health h must wait until its load has fallen. It could not
// keep even the longest lease, so its partitions would have no owner, and its grace would delay its removal.
// It forwards its checks meanwhile. If this node is about as busy, or has no standby, waiting does not help.
func (g *group) tooBusyToJoin(h *Health, next *Config) bool {
	delay := min(h.Delay, timing.MaxDelay)
	fitsNoLease := roundTripsPerLease*roundTripWith(delay) > maxLease
	standsOut := delay > lagFactor*g.load.Delay
	return fitsNoLease && standsOut && next.count((*Member).isActive) >= minActive
}
