package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// failClosedRetry is the RetryAfter of a denial by the failure mode, as in a node.
const failClosedRetry = time.Second

// fail decides a request that no node has answered, for the reason cause. The decision lists the
// limits that apply, if the outline knows them. If deny is set, the failure mode is ignored.
//
// A bad token or attribute is refused as by a node. Otherwise it would hide the policies, and so
// escape one whose mode is deny.
func (c *Client) fail(x *exchange, cause error, deny bool) (policy.Decision, error) {
	r := &x.call.Request
	applied, err := c.appliedOrCovering(r)
	if input, ok := errors.AsType[*policy.InputError](err); ok && (input.Token || strings.HasPrefix(input.Field, "attributes.")) {
		return policy.Decision{}, err
	}
	if err != nil {
		return c.failUnknown(r, cause, deny), cause
	}

	var limited []policy.Decision
	var counted []policy.Applied
	for i := range applied {
		a := &applied[i]
		mode := c.mode(r, a.Plan, cause, deny)
		switch {
		case a.Exempt, mode == policy.Local && a.Unlimited:
		case mode == policy.Local:
			counted = append(counted, *a)
		case !a.CooldownOnly:
			limited = append(limited, decideUncounted(a, mode))
		}
	}

	var local policy.Decision
	denied := slices.ContainsFunc(limited, func(d policy.Decision) bool { return !d.Allowed })
	if len(counted) > 0 && !denied {
		c.countLocally(x, counted, cause)
		local = x.reply.Decision
	}
	if len(local.Limits) > 0 {
		limited = append(limited, local)
	}

	d := policy.Decision{Allowed: true, Source: limiter.SourceNone, Cost: max(r.Cost, 1)}
	if len(limited) > 0 {
		d = policy.Combine(limited[0], limited[1:]...)
	}
	d.Receipt = local.Receipt
	return d, cause
}

// causeOf returns the cause of a decision that no node has made, because of err.
func causeOf(err error) limiter.Cause {
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, ErrClosed):
		return 0
	case errors.Is(err, policy.ErrOverloaded):
		return limiter.CauseOverloaded
	default:
		return limiter.CauseOwnerUnreachable
	}
}

// decideUncounted returns the decision of one policy under the failure mode Allow or Deny.
func decideUncounted(a *policy.Applied, mode policy.Unreachable) policy.Decision {
	limits := a.Plan.Policy().Limits
	results := make([]limiter.Result, len(limits))
	for i := range results {
		results[i] = uncounted(mode)
		results[i].Limit = limits[i].Count
	}
	d := a.Plan.Decide(a.Cost, results)
	d.OnUnreachable = mode
	return d
}

// failUnknown is fail for a request whose policies are not known. A denial has one limit, which
// carries the time to retry.
func (c *Client) failUnknown(r *policy.Request, cause error, deny bool) policy.Decision {
	mode := c.mode(r, nil, cause, deny)
	d := policy.Decision{Result: uncounted(mode), Policy: r.Policy, Cost: max(r.Cost, 1), OnUnreachable: mode}
	if !d.Allowed {
		name := r.Policy
		if !policy.ValidName(name) {
			name = "unknown"
		}
		d.Limits = []policy.LimitResult{{Result: d.Result, Name: name}}
	}
	return d
}

// mode returns policy.Allow, policy.Deny or policy.Local for r under plan, which is nil if it is not known.
func (c *Client) mode(r *policy.Request, plan *policy.Plan, cause error, deny bool) policy.Unreachable {
	mode := policy.Local
	switch {
	case deny:
		return policy.Deny
	case r.OnUnreachable != nil && (*r.OnUnreachable == policy.Allow || *r.OnUnreachable == policy.Deny):
		return *r.OnUnreachable
	case c.options.FailureMode == FailClosed:
		return policy.Deny
	case errors.Is(cause, policy.ErrOverloaded): // as in a node, so that a flood switches no limit off
		if r.OnUnreachable == nil && plan != nil && plan.OnUnreachable() == policy.Allow {
			return policy.Allow
		}
		return policy.Deny
	case c.options.FailureMode == FailOpen:
		return policy.Allow
	case r.OnUnreachable == nil && plan != nil:
		mode = plan.OnUnreachable()
	}

	switch {
	case mode == policy.Allow, mode == policy.Deny:
		return mode
	case plan == nil && c.options.FailureMode == FailLocal:
		return policy.Allow // the program has chosen to stay available, and there is nothing to count by
	case plan == nil:
		return policy.Deny // a strict policy may cover r
	case c.countsLocally(r) && mayCountLocally(r, plan):
		return policy.Local
	case c.countsLocally(r):
		return policy.Deny
	case policy.HasHardQuota(plan.Policy().Limits):
		return policy.Deny // a client has no share, and no disk on which to record a durable limit's usage
	}
	return policy.Allow
}

// uncounted returns the result of one limit under the failure mode Allow or Deny.
func uncounted(mode policy.Unreachable) limiter.Result {
	if mode == policy.Allow {
		return limiter.Result{Allowed: true, Source: limiter.SourceFailOpen}
	}
	return limiter.Result{Source: limiter.SourceFailClosed, RetryAfter: failClosedRetry, NextUnit: failClosedRetry}
}
