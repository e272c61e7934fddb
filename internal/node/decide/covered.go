package decide

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// coveredChecks resolves the policies that cover a request with their cooldown but do not count
// it (policy.Applied.CooldownOnly). Such a policy applies only while its key is banned. A separate
// peek finds that out beforehand, so that a request with one counting policy still needs no
// transaction. The zero value is empty.
type coveredChecks struct {
	checks []*check
	peeks  []limiter.Job // one for each covering policy of checks, in order
}

// add queues a peek for each covering policy of c.
func (cc *coveredChecks) add(e *Engine, c *check, r *policy.Request) {
	isCovered := false
	for i := range c.applied {
		if a := &c.applied[i]; a.CooldownOnly {
			p := newPart(limiter.Peek, a, e.counterSubject(r, a, c.byFingerprint))
			p.call.Unpooled = false // without an answer the request passes, so any copy of a ban is better
			// The router overwrites Err, unless the node has closed.
			cc.peeks = append(cc.peeks, limiter.Job{Call: &p.call, Results: p.results, Err: ErrClosed})
			isCovered = true
		}
	}
	if isCovered {
		cc.checks = append(cc.checks, c)
	}
}

// findBans runs the queued peeks. It records each ban in its check, and removes the other covering
// policies, including those whose owners are unreachable. It takes and returns the deadline of the
// checks, which is zero if they have not used any time yet.
func (cc *coveredChecks) findBans(ctx context.Context, e *Engine, deadline time.Time) time.Time {
	if len(cc.peeks) == 0 {
		return deadline
	}
	if deadline.IsZero() {
		deadline = time.Now().Add(e.options.Router.TimeForCall(ctx))
	}

	if !e.closed() {
		cc.send(ctx, e, deadline)
	}
	peeks := cc.peeks
	for _, c := range cc.checks {
		peeks = e.keepBans(ctx, c, peeks)
	}
	return deadline
}

// send routes the peeks. They get half of the time, so that a silent owner leaves some for the
// policies that count.
func (cc *coveredChecks) send(ctx context.Context, e *Engine, deadline time.Time) {
	deadline = halfway(ctx, deadline)
	if end, limited := ctx.Deadline(); limited && e.options.Router.Priority(ctx) == overload.Exact {
		// Their overtime would otherwise last until the caller's deadline.
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, halfway(ctx, end))
		defer cancel()
	}
	e.options.Router.DoEachBy(ctx, deadline, cc.peeks)
}

// ban is the denial of a policy that only covers a request.
type ban struct {
	results []limiter.Result
	// cause is set if the ban could not be read.
	cause limiter.Cause
}

// assumedBan returns the refusal of a covering policy whose owner has not said whether the key is banned.
func assumedBan(a *policy.Applied, cause limiter.Cause) ban {
	p := newPart(limiter.Peek, a, limiter.Subject{})
	p.setResults(failedClosed)
	return ban{results: p.results, cause: cause}
}

// keepBans removes from c the covering policies that have not banned the key. It consumes one element
// of peeks for each covering policy, and returns the rest.
func (e *Engine) keepBans(ctx context.Context, c *check, peeks []limiter.Job) []limiter.Job {
	all := c.applied
	c.applied = all[:0]
	c.bans = nil
	for _, a := range all {
		if !a.CooldownOnly {
			c.applied = append(c.applied, a)
			continue
		}

		peek := &peeks[0]
		peeks = peeks[1:]
		if peek.Err != nil {
			p := newPart(limiter.Peek, &a, limiter.Subject{})
			action, cause := e.judge(ctx, peek.Err, overload.Check{Priority: p.priority(), Kind: overload.BanLookup})
			if action == overload.Refuse {
				c.applied = append(c.applied, a)
				c.bans = append(c.bans, assumedBan(&a, cause))
				continue
			}
			e.warnings.banUnknown(ctx, a.Plan.Namespace(), peek.Err)
			continue
		}
		banned := slices.ContainsFunc(peek.Results, func(r limiter.Result) bool { return r.Cooling })
		if banned {
			c.applied = append(c.applied, a)
			c.bans = append(c.bans, ban{results: peek.Results})
		}
	}

	clear(all[len(c.applied):]) // the pool must not keep keys
	return peeks
}

// halfway returns the time halfway to the earlier of deadline and that of ctx.
func halfway(ctx context.Context, deadline time.Time) time.Time {
	if end, ok := ctx.Deadline(); ok && end.Before(deadline) {
		deadline = end
	}
	return deadline.Add(-time.Until(deadline) / 2)
}

// withoutCovering removes the policies that only cover the request.
func withoutCovering(applied []policy.Applied) []policy.Applied {
	return slices.DeleteFunc(applied, func(a policy.Applied) bool { return a.CooldownOnly })
}
