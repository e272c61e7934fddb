package httpapi

import (
	"context"
	"errors"
	"slices"

	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// decide asks the node for a decision, which charges all applicable policies or none. A request
// that a leaky bucket would delay beyond its deadline is not charged, so it takes no place in
// the queue. An admitted request gets a lease if a concurrency limit applies. An error means
// that nothing was decided.
func (g *gate) decide(ctx context.Context, check policy.Request) (policy.Lease, policy.Decision, error) {
	set := g.policies()
	if !g.named && len(set.Policies()) == 0 {
		return nil, policy.Decision{}, &policy.InputError{Field: "policy", Detail: "the node has none, so nothing would be limited"}
	}
	peekFirst, needsLease := g.plan(ctx, set, &check)
	if peekFirst {
		peek := check
		peek.Peek, peek.Receipt = true, false
		d, err := g.ask(ctx, peek)
		if err != nil || d.Allowed && late(ctx, d.Delay) > 0 {
			return nil, d, err
		}
	}
	if needsLease {
		return g.acquire(ctx, check)
	}
	if g.admitter != nil {
		return decided(g.admitter.Admit(ctx, check))
	}
	d, err := g.ask(ctx, check)
	return nil, d, err
}

// decided drops an error after which the failure mode has decided.
func decided(lease policy.Lease, d policy.Decision, err error) (policy.Lease, policy.Decision, error) {
	if !errors.Is(err, policy.ErrInput) {
		err = nil
	}
	return lease, d, err
}

// plan chooses the node calls for check: a peek first if the request has a deadline and may be
// delayed, and Acquire instead of Check if a concurrency limit applies.
//
// The node matches the policies in every call, because Checker and Acquirer take a request and
// not a match. So plan matches them at most once, and only if set has such a limit.
func (g *gate) plan(ctx context.Context, set *policy.Set, check *policy.Request) (peekFirst, needsLease bool) {
	_, hasDeadline := ctx.Deadline()
	mayDelay := hasDeadline && g.leakyBuckets.get(set, hasLeakyBucket)
	if !mayDelay && !set.Concurrency() {
		return false, false
	}
	applied, _ := set.Apply(nil, check, policy.MatchOptions{}) // empty after an error, which the node reports
	for i := range applied {
		peekFirst = peekFirst || mayDelay && applied[i].Plan.Delays()
		needsLease = needsLease || set.Concurrency() && applied[i].Plan.Concurrency()
	}
	return peekFirst, needsLease
}

// hasLeakyBucket reports whether any policy, tier or configured override of set has a leaky bucket.
func hasLeakyBucket(set *policy.Set) bool {
	return slices.ContainsFunc(set.Policies(), func(p policy.Policy) bool {
		return anyLimit(&p, func(l limiter.Limit) bool { return l.Algorithm == limiter.LeakyBucket })
	})
}

// acquire is ask for a request that needs slots, and waits for them if it may.
// When it has waited long enough it asks once more, to be told what denies it.
func (g *gate) acquire(ctx context.Context, check policy.Request) (lease policy.Lease, d policy.Decision, err error) {
	if g.acquirer == nil {
		return nil, d, &policy.InputError{Field: "policy", Detail: "has a concurrency limit, but the node of this middleware has no methods Acquire and WaitAcquire"}
	}
	if g.wait > 0 {
		waiting, cancel := context.WithTimeout(ctx, g.wait)
		defer cancel()
		lease, d, err = g.acquirer.WaitAcquire(waiting, check)
		if lease != nil || errors.Is(err, policy.ErrInput) || errors.Is(err, wire.ErrUncertain) {
			return decided(lease, d, err)
		}
	}
	return decided(g.acquirer.Acquire(ctx, check))
}

// ask has the node decide. With an error of the infrastructure the failure
// mode has decided, and there is nothing to add.
func (g *gate) ask(ctx context.Context, check policy.Request) (policy.Decision, error) {
	d, err := g.node.Check(ctx, check)
	if errors.Is(err, policy.ErrInput) {
		return d, err
	}
	return d, nil
}
