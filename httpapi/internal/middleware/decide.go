package middleware

import (
	"context"
	"errors"
	"slices"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// decide sets d to the node's decision, which charges all applicable policies or none. A request
// that a leaky bucket would delay beyond its deadline is not charged, so it takes no place in
// the queue. An admitted request gets a lease if a concurrency limit applies. After a
// policy.ErrInput nothing was decided. After any other error the failure mode has decided.
func (m *Limiter) decide(ctx context.Context, check *policy.Request, d *policy.Decision) (lease policy.Lease, err error) {
	if check.Limit != nil { // an inline limit neither delays a request nor takes a slot
		*d, err = m.Node.Check(m.chargeContext(ctx), *check)
		return nil, err
	}
	set := m.policies()
	if m.Policy == "" && len(set.Policies()) == 0 {
		return nil, &policy.InputError{Field: "policy", Detail: "the node has none, so nothing would be limited"}
	}
	peekFirst, needsLease := m.chooseCalls(ctx, set, check)
	if peekFirst {
		peek := *check
		peek.Peek = true
		peek.Receipt = false
		*d, err = m.Node.Check(ctx, peek)
		if errors.Is(err, policy.ErrInput) || (d.Allowed && sched.PastDeadline(ctx, d.Delay) > 0) {
			return nil, err
		}
	}
	switch {
	case needsLease:
		lease, *d, err = m.acquire(ctx, *check)
	case m.admitter != nil:
		lease, *d, err = m.admitter.Admit(m.chargeContext(ctx), *check)
	default:
		*d, err = m.Node.Check(m.chargeContext(ctx), *check)
	}
	return lease, err
}

// chargeContext returns the context of the call that charges a request. With reported costs, that
// call outlasts a client that leaves, because only its receipt can refund the estimate. The node's
// own timeout still bounds it.
func (m *Limiter) chargeContext(ctx context.Context) context.Context {
	if m.ReportedCosts {
		return context.WithoutCancel(ctx)
	}
	return ctx
}

// chooseCalls reports which node calls check needs: a peek first if the request has a deadline
// and may be delayed, and Acquire instead of Check if a concurrency limit applies.
//
// The node matches the policies in every call, because Checker and Acquirer take a request and
// not a match. chooseCalls adds at most one match, and only if set has such a limit.
func (m *Limiter) chooseCalls(ctx context.Context, set *policy.Set, check *policy.Request) (peekFirst, needsLease bool) {
	_, hasDeadline := ctx.Deadline()
	mayDelay := hasDeadline && m.leakyBuckets.Get(set, hasLeakyBucket)
	if !mayDelay && !set.Concurrency() {
		return false, false
	}
	var room [response.UsualLimits]policy.Applied
	applied := policy.MatchAhead(room[:0], set, check)
	peekFirst = mayDelay && slices.ContainsFunc(applied, func(p policy.Applied) bool { return !p.CooldownOnly && p.Plan.Delays() })
	return peekFirst, set.Concurrency() && policy.TakesSlots(applied)
}

// hasLeakyBucket reports whether any policy, tier or configured override of set has a leaky bucket.
func hasLeakyBucket(set *policy.Set) bool {
	return slices.ContainsFunc(set.Policies(), func(p policy.Policy) bool {
		return slices.ContainsFunc(set.LimitSummary(p.Name).Forms, func(l limiter.Limit) bool { return l.Algorithm.Properties().Queues })
	})
}

// acquire decides a request that needs a concurrency slot, and waits for one as long as
// WithConcurrency allows. If the wait fails, it tries once more to get the denial.
func (m *Limiter) acquire(ctx context.Context, check policy.Request) (lease policy.Lease, d policy.Decision, err error) {
	if m.acquirer == nil {
		return nil, d, &policy.InputError{Field: "policy", Detail: "has a concurrency limit, but the node of this middleware has no methods Acquire and WaitAcquire"}
	}
	if m.SlotWait > 0 && m.mayHoldSlots(&check) {
		// A request that has its slot must not queue behind those that wait for that slot.
		lease, d, err = m.acquirer.Acquire(m.chargeContext(ctx), check)
		if d.Allowed || err != nil {
			return lease, d, err
		}
	}
	if m.SlotWait > 0 {
		bounded, cancel := context.WithTimeout(ctx, m.SlotWait)
		defer cancel()
		lease, d, err = m.acquirer.WaitAcquire(bounded, check)
		if lease != nil || errors.Is(err, policy.ErrInput) || errors.Is(err, wire.ErrUncertain) {
			return lease, d, err
		}
	}
	return m.acquirer.Acquire(m.chargeContext(ctx), check)
}
