package decide

import (
	"context"
	"errors"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func hasDurable(call *limiter.Call) bool {
	return slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool { return c.Limit.Durable })
}

// shareDurable is the failure mode Share for a call with a durable limit.
func (e *Engine) shareDurable(ctx context.Context, cause error, s *scratch) {
	share := e.options.DurableShare
	endsHold := s.call.Op.OfHold() && s.call.Op != limiter.Hold // which is in the share, and must end there
	refused := s.cancelled || errors.Is(cause, limiter.ErrFull) || errors.Is(cause, ErrClosed)
	if share == nil || refused && !endsHold || share.Do(ctx, &s.call, s.results) != nil {
		s.fill(limiter.Result{Source: limiter.SourceFailClosed, RetryAfter: FailClosedRetry, NextUnit: FailClosedRetry})
	}
}

// inForce returns the failure mode to report for an answered call: Deny if the share of a
// durable limit could not decide it.
func inForce(mode policy.Unreachable, s *scratch) policy.Unreachable {
	if mode == policy.Share && s.results[0].Source == limiter.SourceFailClosed && hasDurable(&s.call) {
		return policy.Deny
	}
	return mode
}

// fallBack has the failure modes decide the jobs that have failed. Different keys go in
// parallel if they wait for the disk, so that they share its writes.
func (b *batch) fallBack(ctx context.Context, e *Engine) {
	var waiting [][]func()
	var subjects []limiter.Subject
	for k, i := range b.single {
		s, err := &b.scratches[i], b.jobs[k].Err
		if err == nil {
			continue
		}
		m := mode(&s.applied[0], &b.requests[i])
		if m != policy.Share || !hasDurable(&s.call) {
			e.undecided(ctx, m, err, s)
			continue
		}
		at := slices.Index(subjects, s.call.Subject)
		if at < 0 {
			at, subjects, waiting = len(subjects), append(subjects, s.call.Subject), append(waiting, nil)
		}
		waiting[at] = append(waiting[at], func() { e.undecided(ctx, m, err, s) })
	}
	if waiting != nil {
		decideAll(waiting)
	}
}

func decideAll(byKey [][]func()) {
	InParallel(len(byKey), func(k int) {
		for _, decide := range byKey[k] {
			decide()
		}
	})
}
