package pacer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/waiter"
)

// minNodeTimeout is the shortest timeout for Node.Wait, which takes time even if the request
// need not wait.
const minNodeTimeout = 100 * time.Millisecond

// untilReady blocks until the request may be sent. It waits for Retry-After first, so that no
// local units are spent while the server refuses requests, and again afterwards, in case a new
// one has arrived.
func (c *Call) untilReady(ctx context.Context) error {
	if err := c.untilReleased(ctx); err != nil {
		return err
	}
	if c.Node == nil {
		return nil
	}
	if err := c.untilAdmitted(ctx); err != nil {
		return err
	}
	return c.untilReleased(ctx)
}

// untilReleased blocks while a Retry-After holds the request's key.
func (c *Call) untilReleased(ctx context.Context) error {
	for {
		pause := c.Holds.remaining(c.Key, time.Now())
		if pause <= 0 {
			return ctx.Err()
		}
		until := time.Now().Add(pause)
		if !c.canWait(ctx, pause) || !sched.Sleep(ctx, pause) {
			return cmp.Or(ctx.Err(), c.HeldError(until))
		}
		c.WaitLeft -= pause
	}
}

// canWait reports whether the request can wait for pause.
func (c *Call) canWait(ctx context.Context, pause time.Duration) bool {
	deadline, ok := ctx.Deadline()
	return pause <= c.WaitLeft && (!ok || time.Until(deadline) >= pause)
}

// untilAdmitted blocks until the local limit admits the request, and takes the slots of its concurrency limits.
func (c *Call) untilAdmitted(ctx context.Context) error {
	begin := time.Now()
	bounded, cancel := context.WithTimeout(ctx, max(c.WaitLeft, minNodeTimeout))
	defer cancel()
	d, err := c.Node.Wait(waiter.WithSlots(bounded, &c.slots), c.Policy, c.Key)
	c.WaitLeft = max(c.WaitLeft-time.Since(begin), 0)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, context.DeadlineExceeded) && d.Cooling && d.RetryAfter > 0: // another process shared a pause
		return c.HeldError(time.Now().Add(d.RetryAfter))
	case errors.Is(err, context.DeadlineExceeded):
		return c.HeldError(time.Time{})
	}
	return fmt.Errorf("httpapi: request not sent: policy %q: %w", c.Policy, err)
}
