package waiter

import (
	"context"
	"slices"

	"github.com/murmurate/murmurate/policy"
)

// WaitAcquire implements murmurate.Node.WaitAcquire.
func (s *Scheduler) WaitAcquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error) {
	if err := s.over(ctx); err != nil {
		return nil, policy.Decision{}, err
	}
	r.Peek = r.Peek && r.Receipt // see Acquire
	key, err := s.slotQueue(&r)
	if err != nil {
		return nil, policy.Decision{}, err
	}
	w := waiter{scheduler: s, request: r}
	place := s.queues.enter(key)
	defer place.leave()
	if !place.first() {
		w.waited = true
		if err := place.wait(ctx, s); err != nil {
			d := w.look(context.WithoutCancel(ctx))
			d.Allowed = false
			return nil, d, err
		}
	}
	return w.acquired(ctx)
}

// slotQueue is the queue for the slots that r needs.
func (s *Scheduler) slotQueue(r *policy.Request) (queueKey, error) {
	applied, err := s.Checker.Apply(r, false)
	if err != nil {
		return queueKey{}, err
	}
	return queueOf(slices.DeleteFunc(applied, func(a policy.Applied) bool { return !a.Plan.Concurrency() })), nil
}

// acquired asks until r is admitted. In between it only looks, so that one who
// waits is not counted as many who are denied.
func (w *waiter) acquired(ctx context.Context) (policy.Lease, policy.Decision, error) {
	for {
		call, done := w.forCall(ctx)
		held, d, err := w.scheduler.Leases.Acquire(call, &w.request, true)
		done()
		switch {
		case held != nil:
			return held, d, nil
		case w.scheduler.final(err):
			return nil, d, err
		}
		for !d.Allowed {
			err = ctx.Err()
			if err == nil {
				err = hopeless(ctx, &d)
			}
			if err == nil {
				err = w.hold(ctx, retryAfter(&d))
			}
			if err != nil {
				d.Allowed = false
				return nil, d, err
			}
			d = w.look(ctx)
		}
	}
}
