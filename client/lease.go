package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// Acquire is Check for a request that also takes a slot of each concurrency limit that applies.
// The lease is nil exactly if the request was not admitted. The errors are those of Check, and
// a policy.ErrInput if no concurrency limit applies.
//
// The client renews the lease at a third of its TTL until it is released. A lease that could not
// be renewed in time is lost, and its Done channel says so. If the failure mode admits without
// counting, the lease holds no slot and has no token.
func (c *Client) Acquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error) {
	op := wire.Acquire
	if c.takesSlots(&r) {
		op = wire.Admit // avoids an error if the node's policies have no concurrency limit after all
	}
	l, d, err := c.acquire(ctx, op, &r)
	if l == nil && d.Allowed {
		l = c.hold("", 0, time.Time{})
	}
	return l, d, err
}

// takesSlots reports whether a concurrency limit applies to r, as far as the client knows.
func (c *Client) takesSlots(r *policy.Request) bool {
	if o := c.outlines.current.Load(); r.Limit == nil && (o == nil || !o.Set.Concurrency()) {
		return false
	}
	applied, _ := c.applied(r)
	return slices.ContainsFunc(applied, func(a policy.Applied) bool { return a.Plan.Concurrency() })
}

// Admit is Acquire if a concurrency limit applies to r, and otherwise Check. The lease is nil
// unless the request has a slot. httpapi.Middleware uses it, so that a new concurrency limit
// holds from the first request on.
func (c *Client) Admit(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error) {
	return c.acquire(ctx, wire.Admit, &r)
}

func (c *Client) acquire(ctx context.Context, op wire.Op, r *policy.Request) (policy.Lease, policy.Decision, error) {
	r.Peek = r.Peek && r.Receipt // as in a node, Peek only defers the charge
	x := c.decide(ctx, op, r)
	d, err := c.result(ctx, x)
	if x.reply.Token == "" {
		return nil, d, err
	}
	return c.hold(x.reply.Token, x.reply.TTL, x.sent), d, err
}

// releaseOrphan releases a lease that arrived after its caller had left.
func (c *Client) releaseOrphan(data []byte) {
	var reply wire.Reply
	if reply.Decode(data) == nil && reply.Token != "" {
		c.releaseSoon(reply.Token)
	}
}

func (c *Client) releaseSoon(token string) {
	c.spawn(func() { _ = c.persist(wire.Call{Op: wire.Release, Token: token}) }) // or the TTL frees the slots
}

// lease implements policy.Lease.
type lease struct {
	client *Client
	token  string
	held   context.Context // its cause is why the lease ended
	end    context.CancelCauseFunc
}

// hold returns the lease of token, which the node granted no earlier than since.
func (c *Client) hold(token string, ttl time.Duration, since time.Time) policy.Lease {
	l := &lease{client: c, token: token}
	l.held, l.end = context.WithCancelCause(c.life)
	if token != "" {
		c.spawn(func() { l.end(l.renew(ttl, since)) })
	}
	return l
}

// renew keeps the lease until it ends, and returns why it did.
func (l *lease) renew(ttl time.Duration, renewed time.Time) error {
	next := renewed.Add(ttl / 3)
	var failure error
	for {
		lapses := renewed.Add(ttl)
		select {
		case <-time.After(min(time.Until(next), time.Until(lapses))):
		case <-l.held.Done():
			return ErrClosed // unless it has a cause already
		}
		now := time.Now()
		if !now.Before(lapses) {
			return errors.Join(policy.ErrLapsed, failure)
		}
		ctx, cancel := context.WithDeadline(l.held, lapses)
		_, err := l.client.do(ctx, wire.Call{Op: wire.Renew, Token: l.token})
		cancel()
		switch {
		case err == nil:
			renewed = now
			next = now.Add(ttl / 3)
			failure = nil
		case errors.Is(err, policy.ErrLapsed):
			return err
		default:
			next = time.Now().Add(min(ttl/20, time.Second))
			failure = fmt.Errorf("renewal failed: %w", err)
		}
	}
}

// Release implements policy.Lease.
func (l *lease) Release(ctx context.Context) error {
	if l.held.Err() != nil {
		return nil //nolint:nilerr // it has ended already
	}
	l.end(policy.ErrReleased)
	if l.token == "" {
		return nil
	}
	_, err := l.client.do(context.WithoutCancel(ctx), wire.Call{Op: wire.Release, Token: l.token})
	if errors.Is(err, ErrUnavailable) || isTokenError(err) {
		l.client.releaseSoon(l.token)
	}
	return err
}

// Done implements policy.Lease.
func (l *lease) Done() <-chan struct{} { return l.held.Done() }

// Err implements policy.Lease.
func (l *lease) Err() error { return context.Cause(l.held) }

// Token implements policy.Lease.
func (l *lease) Token() string { return l.token }
