package hotkey

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// slice is for how long a lease is meant to last.
	slice = int64(20 * time.Millisecond)
	// measure is over how long demand is measured. A burst on a key that was quiet is over
	// before that: all its tokens stay with the owner, for whichever node asks.
	measure = int64(50 * time.Millisecond)
	// often is how many calls in that time make a lease worth its while: two a slice.
	often = 2 * measure / slice
)

// heat finds the subjects that are asked for often, in fixed memory. A cell has the count
// of the last subject that fell into it in its lowest byte, and above that a mark of the
// subject and the time. Calls that meet may lose a count.
type heat [1 << 12]atomic.Uint32

// rises counts a call, and reports whether there have been many.
func (h *heat) rises(subject limiter.Subject, now int64) bool {
	cell := &h[subject.Hi%uint64(len(h))]
	mark := (uint32(subject.Lo) + uint32(now/measure)) << 8
	count := cell.Load() ^ mark
	if count > uint32(often) {
		count = 0
	}
	count = min(count+1, uint32(often))
	cell.Store(mark | count)
	return count == uint32(often)
}

// demand measures what one node asks of one bucket.
type demand struct {
	since, calls, units int64
	// perSlice is the units that the last measure had in the time of a slice; 0 if they
	// were not asked for often.
	perSlice int64
}

// add counts a call.
func (d *demand) add(now, cost int64) {
	if took := now - d.since; took >= measure {
		next := demand{since: now}
		if took < 2*measure && d.calls*measure >= often*took {
			next.perSlice = int64(float64(d.units) * float64(slice) / float64(took))
		}
		*d = next
	}
	d.calls, d.units = d.calls+1, min(d.units+cost, limiter.MaxCount)
}
