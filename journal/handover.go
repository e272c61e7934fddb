package journal

import "github.com/murmurate/murmurate/limiter"

// In lists the counters of a partition that are kept.
func (c *Counters) In(partition int) []limiter.CounterID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.marks.in(partition)
}

// Forget takes counters off the disk by and by, which another node keeps now.
func (c *Counters) Forget(ids []limiter.CounterID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		if m := c.marks.of(id); m != nil {
			delete(c.refunds, id)
			if m.restored {
				c.handedOff[id] = limiter.Window{Used: m.counted, End: m.end}
			}
			m.counted, m.restored = 0, false
			c.lower(id, m, 0)
		}
	}
}

// Counted returns what the journal was last told of a counter, or the zero Window.
func (c *Counters) Counted(id limiter.CounterID) limiter.Window {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.marks.of(id); m != nil && m.counted > 0 {
		return limiter.Window{Used: m.counted, End: m.end}
	}
	return limiter.Window{}
}

// Has reports whether a counter is kept.
func (c *Counters) Has(id limiter.CounterID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.marks.of(id) != nil
}
