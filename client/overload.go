package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// crowd is how many concurrent callers count as a flood.
	crowd = 1024
	// noMemory is part of the detail of a node that has no room for a request.
	noMemory = "no memory left for requests"
)

// floodWatch tells a flood from an outage. In both, calls time out: a flooded process can take too long to
// send a call or to read its answer. But only an outage may admit requests without counting them.
type floodWatch struct {
	callers atomic.Int32 // those that wait for a reply
	// seen is when a node last refused a call as overloaded, or answered while a crowd was waiting. A crowd
	// alone proves nothing, because one also gathers when a node hangs.
	seen atomic.Pointer[time.Time]
}

func (f *floodWatch) noteFlood() { f.seen.Store(new(time.Now())) }

func (f *floodWatch) noteAnswer() {
	if f.callers.Load() >= crowd {
		f.noteFlood()
	}
}

// explain returns err, and makes it match policy.ErrOverloaded if a flood has caused it.
func (f *floodWatch) explain(err error, timeout time.Duration) error {
	failure, ok := errors.AsType[*unavailableError](err)
	if !ok {
		return err
	}

	status, refused := errors.AsType[*StatusError](err)
	full := refused && strings.Contains(status.Detail, noMemory)
	seen := f.seen.Load()
	flooded := seen != nil && time.Since(*seen) < 2*timeout
	if full || (flooded && !errors.Is(err, context.Canceled)) {
		return floodError{failure}
	}
	return err
}

// statedTimeout returns the value of wire.TimeoutHeader for a batch. deadline is the earliest of its callers, or zero.
func (c *Client) statedTimeout(deadline time.Time, withIDs bool) string {
	timeout := c.options.Timeout
	if withIDs {
		timeout /= 3 // the pool may then repeat the batch at another node, which would add to a flood
	}
	if !deadline.IsZero() {
		timeout = min(timeout, max(time.Until(deadline), 0))
	}
	return strconv.FormatInt(timeout.Milliseconds(), 10)
}
