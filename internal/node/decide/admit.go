package decide

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Queue returns the queue in which checks wait before they start.
func (e *Engine) Queue() *overload.Queue { return e.options.Queue }

// admit waits until c may start, and then sets c.permit. It reports false if c has given up.
func (e *Engine) admit(ctx context.Context, c *check, r *policy.Request) bool {
	if c.op == limiter.Reset || c.op == limiter.Pause {
		return true // these are remedies for a flood, and must work during one
	}

	demand := overload.Demand{Checks: 1}
	e.addCalls(&demand, c, r)
	if e.options.Queue.TryEnter(&demand, &c.permit) {
		return true
	}

	permit, err := e.wait(ctx, demand, c.flow(), new(overload.Patience))
	if err != nil {
		e.giveUp(c, r, err)
		return false
	}
	c.permit = permit
	return true
}

// wait is [overload.Queue.Wait], and logs a refusal.
func (e *Engine) wait(ctx context.Context, demand overload.Demand, f flow, patience *overload.Patience) (overload.Permit, error) {
	demand.Flow = f.id
	permit, err := e.options.Queue.Wait(ctx, demand, patience)
	if errors.Is(err, overload.ErrOverloaded) {
		e.warnings.overloaded(f.label)
	}
	return permit, err
}

// addCalls adds the calls that c will make to demand.
func (e *Engine) addCalls(demand *overload.Demand, c *check, r *policy.Request) {
	for i := range c.applied {
		a := &c.applied[i]
		if !isCounted(a) && !a.CooldownOnly {
			continue
		}

		stored := a.Plan.Durable() || conserves(a, r) || c.op == limiter.Acquire
		e.options.Router.AddCall(demand, c.parts[i].subject, stored)
	}
}

// flow is a kind of traffic that takes turns with the others in the queue.
type flow struct {
	id    uint64
	label string // for the log
}

// flow returns the flow of c's policies.
func (c *check) flow() flow {
	if len(c.applied) == 0 {
		return flow{}
	}
	h := fnv.New64a()
	for i := range c.applied {
		_, _ = h.Write([]byte(c.applied[i].Plan.Namespace())) // a hash cannot fail
	}
	return flow{id: h.Sum64(), label: c.applied[0].Plan.Policy().Name}
}

// giveUp prepares c for being decided without other nodes, because its wait has ended with err. It takes
// the place of resolveAtOwners.
func (e *Engine) giveUp(c *check, r *policy.Request, err error) {
	if errors.Is(err, overload.ErrSilent) {
		// With no time left the router sends nothing, and the usual failure modes decide.
		c.deadline = noTimeLeft()
		c.applied = withoutCovering(c.applied)
	} else {
		c.refusal = err
		c.refuseCovered(r)
	}
	e.findSubjects(c, r)
}

// noTimeLeft returns a deadline whose overtime has ended too.
func noTimeLeft() time.Time { return time.Now().Add(-timing.Overtime) }

// refuseCovered makes the policies that only cover r refuse it, so that a flood lifts no ban.
func (c *check) refuseCovered(r *policy.Request) {
	c.applied = slices.DeleteFunc(c.applied, func(a policy.Applied) bool {
		return a.CooldownOnly && failureMode(&a, r) == policy.Allow
	})

	c.bans = nil
	for i := range c.applied {
		if a := &c.applied[i]; a.CooldownOnly {
			c.bans = append(c.bans, assumedBan(a, limiter.CauseOverloaded))
		}
	}
}

// refuse fills the results of a check that has a refusal. No share decides it: the owners are still
// counting, so a flood would multiply every limit.
func (c *check) refuse() {
	for _, p := range c.counted {
		p.err = c.refusal
		p.cancelled = errors.Is(c.refusal, context.Canceled)
		if !p.cancelled {
			p.cause = limiter.CauseOverloaded
		}
		if p.mode == policy.Allow && !p.cancelled {
			p.setResults(failedOpen)
			continue
		}
		p.mode = policy.Deny
		p.setResults(failedClosed)
	}
}

// answered reports whether the owners have answered all calls of c.
func (c *check) answered() bool {
	return !slices.ContainsFunc(c.counted, func(p *part) bool { return unanswered(p.err) })
}

// unanswered reports whether a call has failed with err for want of an answer, while its caller was waiting.
func unanswered(err error) bool {
	return err != nil && errors.Is(err, cluster.ErrUnreachable) && !errors.Is(err, context.Canceled)
}

// demand describes the checks of b, except for their flow.
func (b *batch) demand(e *Engine) overload.Demand {
	demand := overload.Demand{Checks: len(b.requests)}
	for _, i := range b.valid {
		e.addCalls(&demand, &b.checks[i], &b.requests[i])
	}
	return demand
}

// flow returns the flow of b, which is that of its first valid check.
func (b *batch) flow() flow {
	if len(b.valid) == 0 {
		return flow{}
	}
	return b.checks[b.valid[0]].flow()
}

// giveUp is [Engine.giveUp] for all checks of b.
func (b *batch) giveUp(e *Engine, err error) {
	for _, i := range b.valid {
		c := &b.checks[i]
		e.giveUp(c, &b.requests[i], err)
		b.deadline = c.deadline
	}
}

// answered reports whether the owners have answered all calls of b.
func (b *batch) answered() bool {
	return !slices.ContainsFunc(b.valid, func(i int) bool { return !b.checks[i].answered() })
}
