package journal

import "github.com/murmurate/murmurate/limiter"

// refund is a deferred Lower of a counter.
type refund struct {
	read  func() limiter.Window
	count int64 // the limit's count
}

// LowerSoon is like [Counters.Lower], but writes the change within about a second, or at the
// latest in Close. If the process crashes before that, the refunded units stay spent. read is
// called under the lock that Keep takes, now and again before the write.
//
// Deprecated: Use [Counters.Lower]. Its caller need not wait for the write.
func (c *Counters) LowerSoon(id limiter.CounterID, read func() limiter.Window, count int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.marks.get(id)
	if m == nil {
		return
	}
	c.refunds[id] = refund{read: read, count: count}
	if w := read(); w.Used == 0 || w.End == m.end {
		m.counted = w.Used
	}
}

// lowerRefunds schedules the writes for pending refunds, unless the units have been charged
// again.
func (c *Counters) lowerRefunds() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, r := range c.refunds {
		w := r.read()
		m := c.marks.get(id)
		if m == nil || (w.Used > 0 && w.End != m.end) {
			continue // the refund was for a window that has ended
		}

		// An empty window may only mean that the counter has moved to another node since the refund.
		if w.Used > 0 {
			m.counted = w.Used
		}
		if to := reservedMark(m.counted, r.count); m.highest() > to {
			c.lowerLocked(id, m, to)
		}
	}
	clear(c.refunds)
}
