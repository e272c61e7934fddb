package decide

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// refusedAsFull reports whether a check would be refused because its owner has no room for the counters.
// p is a peek that the owner has answered.
func (e *Engine) refusedAsFull(ctx context.Context, p *part) bool {
	if !p.counts || p.applied.Plan.Policy().Shadow {
		return false
	}
	passesUncounted := p.mode == policy.Allow || (p.mode != policy.Deny && p.allSoft()) // as in applyFailureMode
	if passesUncounted || !needsRoom(&p.call) {
		return false
	}

	p.call.Recheck = true
	err := e.send(ctx, time.Time{}, p)
	return errors.Is(err, limiter.ErrFull)
}

// needsRoom reports whether call has a counter for which a full table does not forget another.
func needsRoom(call *limiter.Call) bool {
	return call.Conserve || slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool {
		return c.Limit.Durable || c.Limit.Billed() || c.Limit.Algorithm == limiter.Concurrency
	})
}

// refuseAsFull turns the decision of a peek into a denial. Its limits still show the key's usage.
func refuseAsFull(d *policy.Decision) {
	d.Allowed = false
	d.Cause = limiter.CauseOwnerFull
	d.RetryAfter = failClosedRetry
	d.Delay = 0
}
