package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// noMemory is part of the detail of a node that has no room for a request.
const noMemory = "no memory left for requests"

var errThrottled = fmt.Errorf("murmurate: not sent, because earlier checks were refused: %w", policy.ErrOverloaded)

// runThrottled is [Client.run] for a check during a flood.
func (c *Client) runThrottled(ctx context.Context, x *exchange) {
	flow := c.flowOf(&x.call.Request)
	ok, light := c.flood.enter(flow)
	if !ok {
		x.err = errThrottled
		return
	}
	defer c.flood.leave(flow)

	x.throttled = true
	x.urgent = light
	c.run(ctx, x)
	switch {
	case x.err == nil && x.reply.Err == nil:
		c.flood.raiseLimit()
	case errors.Is(c.explainOverload(ctx, x.err), policy.ErrOverloaded):
		c.flood.halveLimit(x.sent)
	}
}

// logOverload logs a check that has failed in this client, where no node's log or metrics can show it.
func (c *Client) logOverload(err error) {
	if skipped, due := c.overloadLog.Due(struct{}{}, time.Now()); due {
		c.options.Logger.Warn("overloaded: the rate limiter client refuses checks; give this process or the nodes more CPU",
			"error", err, "more_since_last_line", skipped)
	}
}

// flowOf returns a name for the policies of r.
func (c *Client) flowOf(r *policy.Request) string {
	if r.Policy != "" && r.Limit == nil {
		return r.Policy
	}
	applied, _ := c.applied(r) // requests with unknown policies form one flow
	var flow strings.Builder
	for i := range applied {
		flow.WriteString(applied[i].Plan.Namespace())
	}
	return flow.String()
}

// explainOverload returns err, and makes it match policy.ErrOverloaded if a flood or a lack of CPU has caused it.
func (c *Client) explainOverload(ctx context.Context, err error) error {
	failure, ok := errors.AsType[*unavailableError](err)
	if !ok {
		return err
	}

	status, refused := errors.AsType[*StatusError](err)
	full := refused && strings.Contains(status.Detail, noMemory)
	flooded := c.flood.ongoing() && !errors.Is(err, context.Canceled)
	// If the pool's timeout had come first, the nodes would have had their slack, and so be at fault.
	callerRanOut := errors.Is(ctx.Err(), context.DeadlineExceeded) && errors.Is(err, context.DeadlineExceeded)
	if full || flooded || (callerRanOut && c.slack() > 0) {
		return overloadError{failure}
	}
	return err
}

// slack returns how much longer than usual a call may take, because this process is short of CPU.
func (c *Client) slack() time.Duration {
	if known := c.meter.Refresh().Slack(); known > 0 {
		return known // a probe would wait for a processor once more
	}
	return c.meter.Probe(0).Slack()
}

// statedTimeout returns the value of wire.TimeoutHeader for a batch. deadline is the earliest of its callers, or zero.
func (c *Client) statedTimeout(deadline time.Time, mayRepeat bool) string {
	timeout := c.options.Timeout
	if mayRepeat {
		timeout /= 3 // the pool may then repeat the batch at another node, which would add to a flood
	}
	if !deadline.IsZero() {
		timeout = min(timeout, max(time.Until(deadline), 0))
	}
	return strconv.FormatInt(timeout.Milliseconds(), 10)
}
