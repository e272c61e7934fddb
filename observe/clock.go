package observe

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/timing/tick"
)

// coarseTick is how long a reading of the coarse clock is used.
const coarseTick = 100 * time.Millisecond

// clock tells the monotonic time since started.
type clock struct {
	started time.Time
	// cached is a recent reading plus one, or 0 if there is none.
	cached atomic.Int64
}

func (c *clock) now() time.Duration { return time.Since(c.started) }

// coarse is now, up to about coarseTick ago. It spares a check the cost of reading the clock.
func (c *clock) coarse() time.Duration {
	if cached := c.cached.Load(); cached != 0 {
		return time.Duration(cached - 1)
	}
	now := c.now()
	if c.cached.CompareAndSwap(0, int64(now)+1) {
		time.AfterFunc(tick.Shorten(coarseTick), func() { c.cached.Store(0) })
	}
	return now
}
