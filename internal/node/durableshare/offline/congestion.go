package offline

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/limiter"
)

// An owner rolls back a durable call that is not stored in time, and the call is sent again. So an
// owner that gets more than it can store does twice the work and completes nothing. New checks of its
// keys then time out too, and each leaves another pending call. To avoid that, each owner has a
// congestion window: once a batch has that many calls for it, Next skips its other partitions.

const (
	// minWindow is also the window of an owner that had no call in the previous batch.
	minWindow = 16
	// quickBatch is the longest that a batch may take for a window to double. The next batch may take
	// twice as long, and new checks that queue behind it must still meet the default deadline.
	quickBatch = share.SendTimeout / 4
)

// ownerLoad is what one owner got of a batch.
type ownerLoad struct {
	calls int
	// failed is set if any of them has failed in a way that overload could explain.
	failed bool
}

// batchOutcome determines the windows of the following batch.
type batchOutcome struct {
	loads map[string]ownerLoad
	took  time.Duration
}

// outcome summarizes a batch whose answers have just arrived.
func (b *Batch) outcome(now limiter.Instant) batchOutcome {
	loads := make(map[string]ownerLoad)
	for i, box := range b.boxes {
		load := loads[box.owner]
		load.calls++
		if suggestsOverload(b.Jobs[i].Err) {
			load.failed = true
		}
		loads[box.owner] = load
	}
	return batchOutcome{loads: loads, took: time.Duration(now.Mono - b.sentAt.Mono)}
}

func suggestsOverload(err error) bool {
	answered := err == nil || errors.Is(err, limiter.ErrFull)
	return !answered
}

// window returns an owner's congestion window for the following batch.
func (o batchOutcome) window(owner string) int {
	load := o.loads[owner]
	switch {
	case load.failed:
		return max(load.calls/2, minWindow)
	case o.took <= quickBatch:
		return max(load.calls*2, minWindow)
	default:
		// The window must still grow, because the delay may be due to distance or to another owner.
		return load.calls + minWindow
	}
}
