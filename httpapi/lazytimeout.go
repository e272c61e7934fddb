package httpapi

import (
	"context"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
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
	if key == (overload.UrgencyKey{}) {
		return c
	}
	return c.start().Value(key)
}

// Urgency implements [overload.UrgencySource]. It does not start the timer.
func (c *lazyTimeout) Urgency() overload.Urgency {
	u := overload.UrgencyOf(c.parent)
	u.Priority = c.priority
	if c.ownExtra > 0 {
		u.OwnDeadline = c.deadline.Add(c.ownExtra)
	}
	return u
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
