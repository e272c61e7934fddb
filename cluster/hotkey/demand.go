package hotkey

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// loanSpan is how long a loan should last at the measured demand.
	loanSpan = int64(20 * time.Millisecond)
	// demandWindow is the interval over which demand is measured. A shorter burst on an idle key
	// borrows nothing, so all tokens stay available to every node.
	demandWindow = int64(50 * time.Millisecond)
	// hotCalls is the number of calls per demandWindow that justifies a loan: two per loanSpan.
	hotCalls = 2 * demandWindow / loanSpan
)

// detector finds frequently checked subjects in fixed memory. A cell's low byte counts the calls
// of the last subject that mapped to it, and the other bytes identify that subject and the window.
// Concurrent calls may be undercounted.
type detector [1 << 12]atomic.Uint32

// observe counts a call, and reports whether subject has reached hotCalls in this window.
func (h *detector) observe(subject limiter.Subject, now int64) bool {
	cell := &h[subject.Hi%uint64(len(h))]
	mark := (uint32(subject.Lo) + uint32(now/demandWindow)) << 8
	count := cell.Load() ^ mark
	if count > uint32(hotCalls) {
		count = 0
	}
	count = min(count+1, uint32(hotCalls))
	cell.Store(mark | count)
	return count == uint32(hotCalls)
}

// demand measures the rate at which this node requests tokens from one bucket.
type demand struct {
	since, calls, units int64
	// perSpan is the units requested per loanSpan in the last window, or 0 if the key was not hot.
	perSpan int64
}

// add counts a call.
func (d *demand) add(now, cost int64) {
	if took := now - d.since; took >= demandWindow {
		next := demand{since: now}
		if took < 2*demandWindow && d.calls*demandWindow >= hotCalls*took {
			next.perSpan = int64(float64(d.units) * float64(loanSpan) / float64(took))
		}
		*d = next
	}
	d.calls++
	d.units = min(d.units+cost, limiter.MaxCount)
}
