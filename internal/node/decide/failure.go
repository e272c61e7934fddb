package decide

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/transport"
)

// FailClosedRetry is the RetryAfter of a denial that was not counted.
const FailClosedRetry = time.Second

// undecided decides a call that its owner did not, for the reason err.
func (e *Engine) undecided(ctx context.Context, mode policy.Unreachable, err error, s *scratch) {
	durable := mode == policy.Share && hasDurable(&s.call)
	if s.cancelled = cancelled(ctx); s.cancelled { // which says nothing of the owner
		mode = policy.Deny
	} else if !s.call.Op.OfHold() || s.call.Op == limiter.Hold {
		e.outages.report(e.options.View().OwnerID(s.call.Subject), err)
		e.noteLate(ctx, err)
	}
	if durable {
		e.shareDurable(ctx, err, s)
	} else {
		e.failureMode(mode, err, s)
	}
}

// cancelled reports whether the caller has gone away, as opposed to running out of time.
func cancelled(ctx context.Context) bool { return errors.Is(ctx.Err(), context.Canceled) }

// failureMode fills the results of a call that its owner did not decide.
func (e *Engine) failureMode(mode policy.Unreachable, cause error, s *scratch) {
	switch mode {
	case policy.Allow:
		s.fill(limiter.Result{Allowed: true, Source: limiter.SourceFailOpen})
		return
	case policy.Local, policy.Share:
		// An owner without room was reached: a share would be spent beside it.
		// A node that has left has none.
		none := errors.Is(cause, limiter.ErrFull) || errors.Is(cause, ErrClosed)
		// A hold that the owner has made too late lapses uncharged.
		unsure := !NotCharged(cause) && !s.call.Op.OfHold()
		if !none && e.options.Share.Do(&s.call, s.results, unsure) == nil {
			return
		}
	case policy.Deny:
	}
	s.fill(limiter.Result{Source: limiter.SourceFailClosed, RetryAfter: FailClosedRetry, NextUnit: FailClosedRetry})
}

// fill gives every limit the same answer.
func (s *scratch) fill(r limiter.Result) {
	for i := range s.results {
		r.Limit = s.call.Charges[i].Limit.Count
		s.results[i] = r
	}
}

// NotCharged reports whether a call that failed with err has certainly not
// been charged.
func NotCharged(err error) bool {
	for _, certain := range []error{
		cluster.ErrNoOwner, cluster.ErrNoSession, limiter.ErrFull, ErrClosed,
		transport.ErrDown, transport.ErrQueueFull, transport.ErrOldPeer, transport.ErrNotSent,
	} {
		if errors.Is(err, certain) {
			return true
		}
	}
	_, elsewhere := errors.AsType[*cluster.ElsewhereError](err)
	_, answered := errors.AsType[*transport.RefusedError](err)
	return elsewhere || answered
}
