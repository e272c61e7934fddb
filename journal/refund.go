package journal

import "github.com/murmurate/murmurate/limiter"

// refund is a counter that something was given back of.
type refund struct {
	read  func() limiter.Window
	count int64 // the limit's
}

// LowerSoon makes a counter what read returns, by the next sweep or at the
// latest by Close. Nobody waits for that: a crash before takes what was given
// back for spent. read is called while no Keep of the counter comes in between.
func (c *Counters) LowerSoon(id limiter.CounterID, read func() limiter.Window, count int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.marks.of(id)
	if m == nil {
		return
	}
	c.refunds[id] = refund{read, count}
	if w := read(); w.Used == 0 || w.End == m.end {
		m.counted = w.Used
	}
}

// lowerRefunds has the next batch write what was given back, unless it has been
// charged again since.
func (c *Counters) lowerRefunds() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, r := range c.refunds {
		w, m := r.read(), c.marks.of(id)
		if m == nil || w.Used > 0 && w.End != m.end {
			continue // what was given back was of a window that is over
		}
		if w.Used > 0 { // otherwise another node may have it by now
			m.counted = w.Used
		}
		if to := markOver(m.counted, r.count); m.highest() > to {
			c.lower(id, m, to)
		}
	}
	clear(c.refunds)
}
