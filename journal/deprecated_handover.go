package journal

import "github.com/murmurate/murmurate/limiter"

// In returns the IDs of the journal's counters in a partition.
func (c *Counters) In(partition int) []limiter.CounterID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.marks.inPartition(partition)
}

// Forget schedules the deletion of counters that another node has taken over. It does not wait
// for the write.
func (c *Counters) Forget(ids []limiter.CounterID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		m := c.marks.get(id)
		if m == nil {
			continue
		}

		delete(c.refunds, id)
		if m.restored {
			// Rewind needs this window if the counter comes back with a later one.
			c.handedOff[id] = limiter.Window{Used: m.counted, End: m.end}
		}
		m.counted = 0
		m.restored = false
		c.lowerLocked(id, m, 0)
	}
}

// Counted returns the usage last reported for a counter, or the zero Window.
func (c *Counters) Counted(id limiter.CounterID) limiter.Window {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.marks.get(id); m != nil && m.counted > 0 {
		return limiter.Window{Used: m.counted, End: m.end}
	}
	return limiter.Window{}
}

// Has reports whether the journal has the counter.
func (c *Counters) Has(id limiter.CounterID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.marks.get(id) != nil
}
