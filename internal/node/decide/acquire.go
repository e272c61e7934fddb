package decide

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Acquisition describes the calls that were made for a concurrency lease. Some may occupy slots
// even if the request was denied.
type Acquisition struct {
	Lease limiter.LeaseID
	TTL   time.Duration
	// Sent is a time just before the owners started the TTL.
	Sent time.Time
	// Asks holds the calls with their results.
	Asks []route.Ask

	check *check // the memory of Asks
}

// Plan returns the plan of a.Asks[i].
func (a *Acquisition) Plan(i int) *policy.Plan { return a.check.counted[i].applied.Plan }

// Recycle lets another check use the memory of a.Asks, including their calls and results.
func (a *Acquisition) Recycle() {
	a.check.release()
	a.check = nil
	a.Asks = nil
}

// Acquire is like Check, and also takes a slot in each concurrency limit. If r is a peek with a
// receipt, the other limits are charged at settlement. waiting is as for CheckWaiting.
// The caller should recycle the Acquisition, even after an error.
func (e *Engine) Acquire(ctx context.Context, r policy.Request, waiting bool) (a Acquisition, d policy.Decision, err error) {
	began := e.Stopwatch()
	c := checkPool.Get().(*check)
	c.action = action{op: limiter.Acquire, payLater: r.Peek && r.Receipt}
	if waiting {
		c.waiting = retries
	}
	a.check = c
	r.Peek = false // the slots are taken now, even if the rest is paid later

	if err := e.resolve(c, &r); err != nil {
		return a, d, err
	}
	a.TTL, err = leaseTTL(&r, c.applied)
	if err != nil {
		return a, d, err
	}

	if e.admit(ctx, c, &r) {
		if e.options.Spellings.WereSeparate() {
			e.uniteSpellings(ctx, c, &r)
		}
		e.resolveAtOwners(ctx, c, &r)
	}
	e.deductEnclosing(ctx, c, &r)
	if err := e.prepare(c, &r); err != nil {
		return a, d, err
	}

	var sent limiter.Instant
	if r.ID == "" {
		a.Lease = token.RandomID[limiter.LeaseID]()
	} else {
		// Every attempt with this ID gets the same concurrency lease, so a repeat takes no second slot.
		a.Lease = limiter.LeaseID(c.id)
		sent = e.options.Clock.Now()
	}

	for _, p := range c.counted {
		p.call.Lease = a.Lease
		p.call.TTL = a.TTL
		e.options.Router.IssueTicket(&p.call) // the refund below needs it
	}

	a.Asks = c.buildAsks()
	a.Sent = time.Now()
	if c.refusal == nil {
		e.routeTogether(ctx, c, a.Asks)
	} else {
		c.refuse()
		for i := range a.Asks {
			a.Asks[i].Err = c.refusal
		}
	}
	err = e.finish(c, &r, &d)

	// The caller has gone away and will not use its slots. It may already be repeating the request under
	// the same concurrency lease, and a release would take the slots away from that repeat. So this
	// attempt is refunded instead.
	abandoned := d.Allowed && r.ID != "" && cancelled(ctx)
	if abandoned && !slices.ContainsFunc(c.counted, (*part).isSharedWithOwners) {
		e.refund(c, sent)
		denial := limiter.Result{Source: limiter.SourceFailClosed, RetryAfter: failClosedRetry}
		d = policy.Decision{Policy: d.Policy, Result: denial}
		err = c.explainRefusal(ctx.Err())
	}

	for _, p := range c.counted {
		e.options.Router.ReturnTicket(&p.call)
	}

	if e.details != nil {
		decided := err == nil || e.observeFailure(ctx, err)
		if decided {
			e.details.CheckDuration(e.Stopwatch()-began, 1)
		}
	}
	return a, d, err
}

// refund undoes, in the background, what the owners charged for the calls of c.
func (e *Engine) refund(c *check, sent limiter.Instant) {
	for _, p := range c.counted {
		if p.err == nil && p.results[0].Source != limiter.SourceShare {
			e.options.Router.Undo(&p.call, p.results, sent)
		}
	}
}

// leaseTTL returns the TTL that r asks for, or else the shortest among the concurrency limits.
// The error is a policy.ErrInput.
func leaseTTL(r *policy.Request, applied []policy.Applied) (time.Duration, error) {
	if r.TTL != 0 && r.TTL < limiter.MinPeriod {
		return 0, &policy.InputError{Field: "ttl_ms", Detail: fmt.Sprintf("must be at least %v", limiter.MinPeriod)}
	}
	var shortest time.Duration
	var first string // the first policy that counts r
	for i := range applied {
		if applied[i].CooldownOnly {
			continue
		}
		p := applied[i].Plan.Policy()
		first = cmp.Or(first, p.Name)
		for j := range p.Limits {
			l := &p.Limits[j]
			if l.Algorithm != limiter.Concurrency {
				continue
			}
			if r.TTL > l.Period {
				detail := fmt.Sprintf("must be at most %d, the ttl of limit %q of policy %q", l.Period.Milliseconds(), l.Name, p.Name)
				return 0, &policy.InputError{Field: "ttl_ms", Detail: detail}
			}
			if shortest == 0 || l.Period < shortest {
				shortest = l.Period
			}
		}
	}

	if shortest == 0 && first != "" {
		return 0, &policy.InputError{Field: "policy", Detail: fmt.Sprintf(
			"has no concurrency limit, which acquiring needs: ask with a check, or give policy %q a limit with algorithm concurrency", first)}
	}
	return cmp.Or(r.TTL, shortest, limiter.DefaultTTL), nil
}
