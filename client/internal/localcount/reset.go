package localcount

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// ResetKey clears the counters that a check of r has under a.
func (c *Counters) ResetKey(r *policy.Request, a *policy.Applied) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.newPart(r, a)
	c.run(&p, limiter.Reset)
}
