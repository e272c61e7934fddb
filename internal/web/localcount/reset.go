package localcount

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Reset clears the counters that a check of r has under a.
func (c *Counters) Reset(r *policy.Request, a *policy.Applied) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.newPart(r, a)
	c.run(&p, limiter.Reset)
}
