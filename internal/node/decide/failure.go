package decide

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/transport"
)

// failClosedRetry is the RetryAfter of a denial that was not counted.
const failClosedRetry = time.Second

// The results of a limit that has not counted a call.
var (
	failedOpen   = limiter.Result{Allowed: true, Source: limiter.SourceFailOpen}
	failedClosed = limiter.Result{Source: limiter.SourceFailClosed, RetryAfter: failClosedRetry, NextUnit: failClosedRetry}
)

// failureMode returns what decides r if the owner does not; see also durableDefault.
func failureMode(a *policy.Applied, r *policy.Request) policy.Unreachable {
	m := a.Plan.OnUnreachable()
	if r.OnUnreachable != nil {
		m = *r.OnUnreachable
	}
	if m == policy.Share && conserves(a, r) {
		m = policy.Local
	}
	return m
}

// durableDefault returns the failure mode that replaces Local for a call with durable limits. They
// get a share only if all of them are soft, and are not conserved.
func durableDefault(call *limiter.Call) policy.Unreachable {
	isHardDurable := func(c limiter.Charge) bool { return c.Limit.Durable && !c.Limit.Soft }
	if call.Conserve || slices.ContainsFunc(call.Charges, isHardDurable) {
		return policy.Deny
	}
	return policy.Share
}

// conserves reports whether the limits of a must hold across a network split.
func conserves(a *policy.Applied, r *policy.Request) bool {
	if r.OnCut != nil {
		return *r.OnCut == policy.Conserve
	}
	return a.Plan.Policy().OnCut == policy.Conserve
}

// fallBack decides a policy's call that has failed with p.err. It refuses the call or applies the
// failure mode, and counts the failure against the owner if its answer was late.
func (e *Engine) fallBack(ctx context.Context, p *part) {
	// The end of a hold still has the error of the hold itself, which was judged then.
	if !endsHold(p.call.Op) {
		var action overload.Action
		action, p.cause = e.judge(ctx, p.err, overload.Check{Priority: p.priority()})
		if action == overload.Refuse {
			p.mode = policy.Deny
		}
		if p.cause != limiter.CauseOverloaded && !p.lookup {
			e.noteLate(ctx, p.err)
		}
	}
	e.applyFailureMode(ctx, p)
}

// judge returns what becomes of a call that has failed with err, and why it has failed. c has the
// priority of the call's policy. Its time is over, so c needs a Kind only for a [overload.BanLookup].
func (e *Engine) judge(ctx context.Context, err error, c overload.Check) (overload.Action, limiter.Cause) {
	switch {
	case errors.Is(err, limiter.ErrFull):
		return overload.FallBack, limiter.CauseOwnerFull
	case errors.Is(err, ErrClosed), cancelled(ctx):
		return overload.FallBack, 0
	}
	c.Owner = cluster.OwnerAfter(err)
	c.Stage = overload.OutOfTime
	c.Priority = max(c.Priority, e.options.Router.Priority(ctx))
	return overload.Judge(e.options.Queue.Meter().Load(), c)
}

// priority returns what p's failure mode asks for if the call is late.
func (p *part) priority() overload.Priority {
	switch {
	case p.mode == policy.Allow:
		return overload.Available
	case p.usesDurableShare() && p.allSoft():
		return overload.Available // the share of a soft quota only records usage
	case p.mode == policy.Share:
		return overload.Prompt
	case p.call.Conserve && errors.Is(p.err, cluster.ErrNotKept):
		return overload.Prompt // its standby may be cut off, and its share is escrow, which cannot exceed the limit
	default:
		return overload.Exact
	}
}

// prefersShare reports whether all policies of c have on_unreachable: share, and no durable limit. The
// router can tell such a policy from the default only by a durable call.
func (c *check) prefersShare() bool {
	for _, p := range c.counted {
		if p.mode != policy.Share || p.call.Stamp != nil {
			return false
		}
	}
	return len(c.counted) > 0
}

// label returns the name of p's policy. A call of Envoy's API has none, and is named by its origin.
func (p *part) label() string {
	if p.applied == nil {
		return p.call.Charges[0].Origin.String()
	}
	return p.applied.Plan.Policy().Name
}

// applyFailureMode logs p.err, and fills p.results as p.mode says.
func (e *Engine) applyFailureMode(ctx context.Context, p *part) {
	mode := p.mode
	p.cancelled = cancelled(ctx)
	switch {
	case endsHold(p.call.Op):
		// The failure mode made the hold, and must end it even if the caller has gone.
	case p.cancelled:
		// Nobody will use an admission, so the share is not charged. Nor is the owner at fault.
		mode = policy.Deny
	case p.lookup:
		// The warning would say that checks have failed.
	default:
		e.warnings.ownerFailed(e.options.View().OwnerID(p.call.Subject), p.label(), p.cause, p.err)
	}

	if mode != policy.Allow && mode != policy.Deny {
		if e.decideFromShare(ctx, p) {
			return
		}

		// The share could not decide either. Soft limits never deny, so the call passes uncounted. A closed
		// node still refuses it, so that the caller turns to another node.
		if p.allSoft() && !errors.Is(p.err, ErrClosed) {
			mode = policy.Allow
		}
	}

	if mode == policy.Allow {
		p.setResults(failedOpen)
		return
	}

	p.setResults(failedClosed)
	if p.call.Receipt != (limiter.ReceiptID{}) && p.mayHaveEstimate() {
		// A denied caller gets no receipt, and so cannot settle an estimate that the owner has charged.
		p.err = fmt.Errorf("%w (%w)", p.err, limiter.ErrMaybeCharged)
	}
}

// mayHaveEstimate reports whether the owner may have charged p's call, which has failed. It is false
// for a durable call, whose error says that already.
func (p *part) mayHaveEstimate() bool {
	return p.call.Stamp == nil && !NotCharged(p.err) && !errors.Is(p.err, cluster.ErrNotKept)
}

// decideFromShare decides p's call from this node's share, and reports whether it could.
func (e *Engine) decideFromShare(ctx context.Context, p *part) bool {
	// A full owner is still counting, so a share would exceed the limit. A closed node has no share.
	if errors.Is(p.err, limiter.ErrFull) || errors.Is(p.err, ErrClosed) {
		return false
	}
	if p.usesDurableShare() {
		return e.decideFromDurableShare(ctx, p)
	}
	// If the owner made a hold too late, it expires without a charge.
	maybeCharged := !NotCharged(p.err) && !p.call.Op.OfHold()
	return e.options.Share.Do(&p.call, p.results, maybeCharged) == nil
}

// endsHold reports whether op confirms or cancels a hold.
func endsHold(op limiter.Op) bool { return op.OfHold() && op != limiter.Hold }

// cancelled reports whether the caller has gone away, as opposed to running out of time.
func cancelled(ctx context.Context) bool { return errors.Is(ctx.Err(), context.Canceled) }

// callerGaveUp reports whether the caller has gone away or run out of time. A call can end at the
// deadline of ctx just before ctx does.
func callerGaveUp(ctx context.Context) bool {
	end, limited := ctx.Deadline()
	return ctx.Err() != nil || (limited && !time.Now().Before(end))
}

// NotCharged reports whether a call that failed with err has certainly not
// been charged.
func NotCharged(err error) bool {
	if errors.Is(err, cluster.ErrMaybeApplied) {
		return false // err may also hold the refusal of a later attempt
	}
	for _, certain := range []error{
		cluster.ErrNoOwner, cluster.ErrNoSession, limiter.ErrFull, ErrClosed, overload.ErrOverloaded,
		transport.ErrDown, transport.ErrQueueFull, transport.ErrNotSent,
	} {
		if errors.Is(err, certain) {
			return true
		}
	}
	_, elsewhere := errors.AsType[*cluster.ElsewhereError](err)
	_, answered := errors.AsType[*transport.RefusedError](err)
	return elsewhere || answered
}
