package waiter

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// WaitAcquire implements murmurate.Node.WaitAcquire.
func (s *Scheduler) WaitAcquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error) {
	if err := s.stopErr(ctx); err != nil {
		return nil, policy.Decision{}, err
	}
	r.Peek = r.Peek && r.Receipt // see Acquire
	key, err := s.slotQueue(&r)
	if err != nil {
		return nil, policy.Decision{}, err
	}
	w := waiter{scheduler: s, request: r, queue: key}
	ticket, atHead := s.queues.enter(key, demand{})
	defer ticket.leave()
	if !atHead {
		w.waited = true
		if err := ticket.awaitHead(ctx, s); err != nil {
			d := w.peek(detached(ctx, 0))
			d.Allowed = false
			return nil, d, err
		}
	}
	return w.retryAcquire(ctx)
}

// slotQueue returns the key of the queue for r's policies that have concurrency limits.
func (s *Scheduler) slotQueue(r *policy.Request) (queueKey, error) {
	applied, err := s.Checker.Apply(r, false)
	if err != nil {
		return queueKey{}, err
	}
	return queueOf(r, slices.DeleteFunc(applied, func(a policy.Applied) bool { return !a.Plan.Concurrency() })), nil
}

// retryAcquire tries to acquire until the request is admitted.
func (w *waiter) retryAcquire(ctx context.Context) (policy.Lease, policy.Decision, error) {
	w.standing = w.scheduler.standings.get(w.queue)
	if d, err := w.giveWayFirst(ctx); err != nil {
		d.Allowed = false
		return nil, d, err
	}
	for {
		w.sent = time.Now()
		call, done := w.callContext(ctx)
		held, d, err := w.scheduler.Leases.Acquire(call, &w.request, true)
		done()
		switch {
		case held != nil:
			w.noteAdmission(&d)
			return held, d, nil
		case w.scheduler.isFinal(err):
			return nil, d, err
		}
		err = ctx.Err()
		if err == nil {
			err = giveUpErr(ctx, &d)
		}
		if err == nil {
			err = w.awaitRetry(ctx, &d)
		}
		if err != nil {
			return nil, d, err
		}
	}
}
