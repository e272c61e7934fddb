package client

import (
	"context"
	"errors"
	"sync"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Check decides r. A denial is not an error: see Decision.Allowed.
//
// With a policy.ErrInput nothing was charged and the decision is empty. That includes a token
// that the nodes refuse, whatever the failure mode; the error is then also a [*StatusError].
//
// With any other error the decision is valid, and ignoring the error is safe. If the error
// is ErrUnavailable or ErrClosed, the client's failure mode decided. Otherwise the node's
// failure mode did, because the node could not reach the key's owner. If ctx is canceled,
// the request is denied regardless of the failure mode.
//
// If the error matches policy.ErrOverloaded, the request is denied unless it or its policy
// has OnUnreachable set to Allow.
//
// An inline limit (r.Limit) is always isolated from the counters of policies.
func (c *Client) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	x := c.decide(ctx, wire.Check, &r)
	d, err := c.result(ctx, x)
	*x = exchange{}
	exchanges.Put(x)
	return d, err
}

// exchanges pools exchange values, which halves the memory that a check allocates.
var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// decide runs one check or acquisition.
func (c *Client) decide(ctx context.Context, op wire.Op, r *policy.Request) *exchange {
	x := exchanges.Get().(*exchange)
	*x = c.newCheck(op, r)
	if x.err == nil && !c.answerFromCache(x) {
		c.runOne(ctx, x)
		c.noteDenial(x)
	}
	return x
}

// runOne sends a new check, unless it is invalid.
func (c *Client) runOne(ctx context.Context, x *exchange) {
	switch {
	case x.err != nil:
	case c.flood.ongoing():
		c.runThrottled(ctx, x)
	default:
		c.run(ctx, x)
	}
}

// result returns the node's decision or, without one, that of the failure mode.
func (c *Client) result(ctx context.Context, x *exchange) (policy.Decision, error) {
	switch {
	case x.cached:
		return x.reply.Decision, nil
	case x.err == nil:
		x.reply.CopyCharged(x.call.Request.Attributes)
		if x.reply.Err != nil && !x.reply.Decision.Allowed {
			c.refundSoon(x)
		}
		if x.reply.Err == nil {
			c.followNode(&x.call.Request, &x.reply.Decision)
		}
		return x.reply.Decision, x.reply.Err
	case errors.Is(x.err, policy.ErrInput):
		return policy.Decision{}, x.err
	}
	cause := c.explainOverload(ctx, x.err)
	if errors.Is(cause, policy.ErrOverloaded) {
		c.flood.noteUnanswered(c.meter.Refresh())
		c.logOverload(cause)
	}
	d, err := c.fail(x, cause, errors.Is(ctx.Err(), context.Canceled))
	if d.Source != limiter.SourceNone && !errors.Is(err, policy.ErrInput) {
		d.Cause = causeOf(cause)
	}
	// The settlement of a local receipt never reaches the node, so a correct login would stay charged there.
	if !d.Allowed || c.local.Issued(d.Receipt) {
		c.refundSoon(x)
	}
	return d, err
}

// Allow checks one request of key in the named policy, at the policy's cost. The errors are
// those of Check.
func (c *Client) Allow(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return c.Check(ctx, policy.Request{Policy: policyName, Key: key})
}

// AllowN is like Allow with a cost of units. If units is 0, it reports whether a request
// of cost 1 would pass, and charges nothing.
func (c *Client) AllowN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, c.Check, policy.Request{Policy: policyName, Key: key}, units)
}

// Peek returns the decision that Allow would, without charging.
func (c *Client) Peek(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return c.Check(ctx, policy.Request{Policy: policyName, Key: key, Peek: true})
}

// Take charges one unit of key under a limit made in code. The nodes must permit inline limits
// (http.inline_limits). The errors are those of Check.
//
// Most programs want httpapi.NewLimiter instead, which has a name that operators can look up, and never
// admits more than its count in one period.
func (c *Client) Take(ctx context.Context, key string, limit limiter.Limit) (policy.Decision, error) {
	return c.Check(ctx, policy.Request{Key: key, Limit: &limit})
}

// CheckAll decides rs, in no particular order, and returns the outcomes in the order of rs. An
// invalid request does not affect the others.
func (c *Client) CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome {
	all := make([]exchange, len(rs))
	valid := make([]*exchange, 0, len(rs))
	for i := range rs {
		all[i] = c.newCheck(wire.Check, &rs[i])
		if all[i].err == nil && !c.answerFromCache(&all[i]) {
			valid = append(valid, &all[i])
		}
	}
	c.run(ctx, valid...)
	outcomes := make([]policy.Outcome, len(rs))
	for i := range all {
		c.noteDenial(&all[i])
		outcomes[i].Decision, outcomes[i].Err = c.result(ctx, &all[i])
	}
	return outcomes
}
