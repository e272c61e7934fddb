package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// answerGrace is how long a caller of Wait whose context has ended still waits for the answer to its check.
// A node may have charged that check, and a client cannot take a charge back.
const answerGrace = 100 * time.Millisecond

// Wait blocks until the named policy admits a request of key, and charges it. The error is nil
// exactly if the request was admitted, by a node or by the failure mode.
//
// It gives up with ErrNever, with context.DeadlineExceeded as soon as the request cannot pass
// before the deadline of ctx, with the error of ctx, with ErrClosed or with a policy.ErrInput.
// While the failure mode denies it asks every second, but gives up after ErrUncertain.
// If ctx ends during a check, it waits up to 100 ms for the answer, and returns nil if that admits the request.
//
// Callers of one client that wait for the same key are served in order. Clients and nodes that
// wait for one token or leaky bucket with equal costs take turns; see murmurate.Node.Wait.
func (c *Client) Wait(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return c.WaitCheck(ctx, policy.Request{Policy: policyName, Key: key})
}

// WaitN is like Wait with a cost of units. If units is 0, it waits until a request of
// cost 1 would pass, and charges nothing.
func (c *Client) WaitN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, c.WaitCheck, policy.Request{Policy: policyName, Key: key}, units)
}

// WaitCheck is Wait for any request that Check takes.
func (c *Client) WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error) {
	c.needOutline(ctx)
	return c.waits.Wait(ctx, r)
}

// WaitAcquire is Acquire for a caller that waits for a slot. The lease is nil exactly if there is
// an error. The errors are those of Wait. An acquisition that is in flight at the deadline of ctx
// is awaited, because it may be charged.
func (c *Client) WaitAcquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error) {
	c.needOutline(ctx)
	return c.waits.WaitAcquire(ctx, r)
}

// needOutline loads the policies if no node has answered yet. The scheduler needs them to
// queue requests.
func (c *Client) needOutline(ctx context.Context) {
	if c.outlines.current.Load() == nil {
		_ = c.Ping(ctx) // the check meets the same failure
	}
}

// waitBackend adapts a Client to waiter.Checker and waiter.Leases.
type waitBackend struct{ *Client }

// Apply leaves it to the node to find an error in r. If the outline cannot tell which policies
// apply, r queues by its own policy and key.
func (b waitBackend) Apply(r *policy.Request, _ bool) ([]policy.Applied, error) {
	if applied, err := b.applied(r); err == nil {
		return applied, nil
	}
	return []policy.Applied{{Plan: policy.NewPlan(&policy.Policy{Name: r.Policy}), Key: r.Key + r.DefaultKey}}, nil
}

func (b waitBackend) CheckWaiting(ctx context.Context, r *policy.Request, reserve bool) (policy.Decision, error) {
	if d, denied := b.avoidCooldown(ctx, r); denied {
		return d, nil
	}
	return b.check(ctx, r, reserve)
}

func (b waitBackend) Preview(ctx context.Context, r policy.Request) policy.Decision {
	if r.Peek && r.Receipt { // nothing is charged yet, so one unit is enough
		r.Cost = 1
		r.Costs = nil
	}
	r.Peek = true
	r.Receipt = false
	d, _ := b.check(ctx, &r, false)
	return d
}

// check is Check, but denies if ctx ends first. A deadline ends the wait and is not an outage.
func (b waitBackend) check(ctx context.Context, r *policy.Request, reserve bool) (policy.Decision, error) {
	x := new(b.newCheck(wire.Check, r))
	x.call.Reserve = reserve
	call := ctx
	if !r.Peek && ctx.Done() != nil && ctx.Err() == nil {
		var done func()
		call, done = withGrace(ctx)
		defer done()
	}
	b.runOne(call, x)
	if ctx.Err() != nil && errors.Is(x.err, ErrUnavailable) {
		b.refundSoon(x)
		return b.fail(x, ctx.Err(), true)
	}
	return b.result(ctx, x)
}

// withGrace returns a context that ends answerGrace after ctx. The caller must call done.
func withGrace(ctx context.Context) (graced context.Context, done func()) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(answerGrace, cancel) })
	return gracedContext{Context: later, original: ctx}, func() {
		stop()
		cancel()
	}
}

// gracedContext has the deadline of the original, because a node should still answer by then.
type gracedContext struct {
	context.Context
	original context.Context
}

func (c gracedContext) Deadline() (time.Time, bool) { return c.original.Deadline() }

func (b waitBackend) Acquire(ctx context.Context, r *policy.Request, _ bool) (policy.Lease, policy.Decision, error) {
	if d, denied := b.avoidCooldown(ctx, r); denied {
		return nil, d, nil
	}
	withoutDeadline, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})()
	return b.Client.Acquire(withoutDeadline, *r)
}

// avoidCooldown peeks first if a denial would start or extend a cooldown.
func (b waitBackend) avoidCooldown(ctx context.Context, r *policy.Request) (d policy.Decision, denied bool) {
	applied, _ := b.applied(r)
	if !slices.ContainsFunc(applied, func(a policy.Applied) bool { return a.Plan.Policy().Cooldown.For > 0 }) {
		return d, false
	}
	d = b.Preview(ctx, *r)
	return d, !d.Allowed && len(d.Limits) > 0 // without limits, the request is invalid
}
