package httpapi

import (
	"context"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// lazyTimeout is context.WithTimeout, but starts its timer only when it is first used. A
// check that this node decides never looks at its context, and costs less than a timer.
type lazyTimeout struct {
	parent   context.Context
	deadline time.Time
	// ownExtra is how much longer the node may wait for its own disk or standby.
	ownExtra time.Duration
	priority overload.Priority

	mu      sync.Mutex
	started context.Context // nil until it is used
	cancel  context.CancelFunc
}

func withLazyTimeout(parent context.Context, timeout time.Duration) *lazyTimeout {
	return &lazyTimeout{parent: parent, deadline: time.Now().Add(timeout)}
}

// Deadline does not start the timer.
func (c *lazyTimeout) Deadline() (time.Time, bool) {
	if d, ok := c.parent.Deadline(); ok && d.Before(c.deadline) {
		return d, true
	}
	return c.deadline, true
}

func (c *lazyTimeout) Done() <-chan struct{} { return c.start().Done() }
func (c *lazyTimeout) Err() error            { return c.start().Err() }

func (c *lazyTimeout) Value(key any) any {
	if key == (limiter.OwnDeadline{}) && c.ownExtra > 0 {
		return c.deadline.Add(c.ownExtra)
	}
	if key == (overload.PriorityKey{}) {
		return c.priority
	}
	return c.start().Value(key)
}

// start returns the real context, and creates it on first use.
func (c *lazyTimeout) start() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.started == nil {
		c.started, c.cancel = context.WithDeadline(c.parent, c.deadline)
	}
	return c.started
}

// stop cancels c if it has been used. If it is first used later, it ends by its deadline.
func (c *lazyTimeout) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cancel != nil {
		c.cancel()
	}
}
