package waiter

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// ErrNever means that a request costs more than a limit can ever hold.
var ErrNever = errors.New("murmurate: the request can never pass: it costs more than the limit holds")

const (
	// waitLook is how often a long wait looks whether it has become shorter,
	// by a reset or a raised limit.
	waitLook = 5 * time.Second
	// slotLook is how often somebody looks for a free slot, at most; half as
	// often at least.
	slotLook = 10 * time.Millisecond
	// neverLook is when to ask again after a share said that a request can never pass.
	neverLook = time.Second
	// waitLeast keeps a wait from spinning.
	waitLeast = time.Millisecond
)

// Checker decides the requests of waiting callers.
type Checker interface {
	// Apply returns the policies that apply to r. If named, r's key may be a fingerprint.
	Apply(r *policy.Request, named bool) ([]policy.Applied, error)
	// CheckWaiting decides r. A denial neither starts nor extends a cool-down.
	CheckWaiting(ctx context.Context, r *policy.Request) (policy.Decision, error)
	// Preview answers as CheckWaiting would, and charges nothing.
	Preview(ctx context.Context, r policy.Request) policy.Decision
}

// Leases takes the slots of concurrency limits.
type Leases interface {
	// Acquire returns a lease if r is admitted. If patient, it is like CheckWaiting.
	Acquire(ctx context.Context, r *policy.Request, patient bool) (policy.Lease, policy.Decision, error)
}

// Scheduler runs the waiting calls of one node or client. It is safe for concurrent use.
// Its fields must not change once it is used.
type Scheduler struct {
	Checker Checker
	Leases  Leases
	// Closing ends every wait, with the error Closed, when it is closed.
	Closing <-chan struct{}
	Closed  error
	// Final, if not nil, is the error of a denied check that must not be repeated.
	Final error

	queues waitQueues
}

// final reports whether a check that failed with err must not be repeated.
func (s *Scheduler) final(err error) bool {
	return errors.Is(err, policy.ErrInput) || s.Final != nil && errors.Is(err, s.Final)
}

// Wait blocks until r is admitted; see murmurate.Node.Wait.
func (s *Scheduler) Wait(ctx context.Context, r policy.Request) (policy.Decision, error) {
	w := waiter{scheduler: s, request: r}
	applied, err := w.applied()
	if err == nil {
		err = s.over(ctx)
	}
	if err != nil {
		return policy.Decision{}, err
	}
	d, err := w.inTurn(ctx, queueOf(applied))
	switch {
	case err != nil:
	case r.Peek:
		d.Cost, d.Delay = 0, 0
	default:
		err = s.pause(ctx, d.Delay)
	}
	d.Allowed = err == nil
	return d, err
}

// waiter is one call of Wait at the head of its queue.
type waiter struct {
	scheduler *Scheduler
	request   policy.Request
	waited    bool // whether it has spent time in the queue or in a pause
}

// forCall returns the context of one call to the owner. The caller must call done.
//
// Once the request has waited, its deadline no longer cuts a call short; the cluster's
// deadline or the client's timeout still does. Otherwise a wait that times out would look like an unreachable owner,
// and the failure mode could admit it.
func (w *waiter) forCall(ctx context.Context) (call context.Context, done func()) {
	if _, limited := ctx.Deadline(); !limited || !w.waited || errors.Is(ctx.Err(), context.Canceled) {
		return ctx, func() {}
	}
	call, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return call, func() {
		stop()
		cancel()
	}
}

// inTurn waits for those who came before, and then until the request is
// admitted.
func (w *waiter) inTurn(ctx context.Context, key queueKey) (policy.Decision, error) {
	place := w.scheduler.queues.enter(key)
	defer place.leave() // whoever is admitted waits out a delay beside the others
	if !place.first() {
		if d := w.look(ctx); ctx.Err() == nil {
			if err := hopeless(ctx, &d); err != nil {
				return d, err
			}
		}
		w.waited = true
		if err := place.wait(ctx, w.scheduler); err != nil {
			return w.look(ctx), err
		}
	}
	return w.admitted(ctx)
}

// admitted asks until the request is admitted.
func (w *waiter) admitted(ctx context.Context) (policy.Decision, error) {
	for {
		d, err := w.attempt(ctx)
		if err != nil || d.Allowed {
			return d, err
		}
		if err := w.hold(ctx, retryAfter(&d)); err != nil {
			return d, err
		}
	}
}

// attempt asks once. The error says that asking again does not help.
func (w *waiter) attempt(ctx context.Context) (policy.Decision, error) {
	if end, limited := ctx.Deadline(); limited {
		delays, err := w.delays()
		if err != nil {
			return policy.Decision{}, err
		}
		if delays {
			if d := w.look(ctx); d.Allowed && time.Now().Add(d.Delay).After(end) {
				return d, tooLate(d.Delay)
			}
		}
	}
	call, done := w.forCall(ctx)
	d, err := w.scheduler.Checker.CheckWaiting(call, &w.request)
	done()
	switch {
	case d.Allowed:
		return d, nil
	case w.scheduler.final(err):
		return d, err
	case ctx.Err() != nil:
		return d, ctx.Err()
	}
	return d, hopeless(ctx, &d)
}

// hold waits until it is worth asking again, after wait or sooner.
func (w *waiter) hold(ctx context.Context, wait time.Duration) error {
	w.waited = true
	for wait > waitLook {
		if err := w.scheduler.pause(ctx, waitLook); err != nil {
			return err
		}
		d := w.look(ctx)
		if err := hopeless(ctx, &d); err != nil {
			return err
		}
		wait = retryAfter(&d)
	}
	return w.scheduler.pause(ctx, max(wait, waitLeast))
}

// delays reports whether an admission may come with a delay, by the policies
// in force.
func (w *waiter) delays() (bool, error) {
	applied, err := w.applied()
	return slices.ContainsFunc(applied, func(a policy.Applied) bool { return a.Plan.Delays() }), err
}

// applied returns the policies in force that apply to the request.
func (w *waiter) applied() ([]policy.Applied, error) {
	return w.scheduler.Checker.Apply(&w.request, w.request.Peek && !w.request.Receipt)
}

// queueOf returns the queue of the requests with the same policies and keys.
func queueOf(applied []policy.Applied) queueKey {
	policies, keys := make([]string, len(applied)), make([]string, len(applied))
	for i := range applied {
		policies[i], keys[i] = applied[i].Plan.Policy().Name, applied[i].Key
	}
	return queueKey{strings.Join(policies, "\x00"), strings.Join(keys, "\x00")}
}

// hopeless says why waiting after d does not help, if it does not. What only
// a share or the failure mode said may be other in a moment.
func hopeless(ctx context.Context, d *policy.Decision) error {
	if d.Allowed || !d.Source.Whole() {
		return nil
	}
	if d.RetryAfter == limiter.Never {
		return ErrNever
	}
	wait, _ := atLeast(d)
	if end, limited := ctx.Deadline(); limited && time.Now().Add(wait).After(end) {
		return tooLate(wait)
	}
	return nil
}

// atLeast is how long a request that d denies has to wait in any case. That is
// not said of a slot: its holder lets go of it when it likes, and slots reports
// that the request needs one.
func atLeast(d *policy.Decision) (wait time.Duration, slots bool) {
	for i := range d.Limits {
		l := &d.Limits[i]
		switch {
		case l.Allowed || l.Shadow:
		case l.Algorithm == limiter.Concurrency && (l.ResetAfter > 0 || !l.Source.Whole()): // an override denies if nobody holds a slot
			slots = true
		default:
			wait = max(wait, l.RetryAfter)
		}
	}
	return wait, slots
}

func tooLate(wait time.Duration) error {
	return fmt.Errorf("murmurate: the request can pass in %v at the earliest: %w", wait, context.DeadlineExceeded)
}

// retryAfter is when to ask again after d.
func retryAfter(d *policy.Decision) time.Duration {
	if d.RetryAfter == limiter.Never {
		return neverLook
	}
	if wait, slots := atLeast(d); slots {
		look := slotLook + rand.N(slotLook) //nolint:gosec // so that of several nodes none is always the first
		return max(wait, look)
	}
	return d.RetryAfter
}

// over returns why nobody waits any more, or nil.
func (s *Scheduler) over(ctx context.Context) error {
	select {
	case <-s.Closing:
		return s.Closed
	default:
		return ctx.Err()
	}
}

// pause waits for d, or returns why it did not.
func (s *Scheduler) pause(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Closing:
		return s.Closed
	}
}

// look asks without charging. Its error is in the decision's source.
func (w *waiter) look(ctx context.Context) policy.Decision {
	call, done := w.forCall(ctx)
	defer done()
	return w.scheduler.Checker.Preview(call, w.request)
}
