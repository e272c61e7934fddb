package waiter

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// ErrNever means that a request costs more than a limit can ever hold.
var ErrNever = errors.New("murmurate: the request can never pass: it costs more than the limit holds")

const (
	// recheckInterval is how often a long wait peeks, in case a reset or a raised limit has
	// shortened it.
	recheckInterval = 5 * time.Second
	// slotPollInterval is the shortest time between polls for a free slot. Jitter up to doubles it.
	slotPollInterval = 10 * time.Millisecond
	// neverRetryInterval is the wait after a local share answers limiter.Never. The whole limit may
	// still admit the request.
	neverRetryInterval = time.Second
	// minSleep keeps a wait from spinning.
	minSleep = time.Millisecond
)

// Checker decides the requests of waiting callers.
type Checker interface {
	// Apply returns the policies that apply to r. With allowFingerprint, r's key may be a
	// fingerprint.
	Apply(r *policy.Request, allowFingerprint bool) ([]policy.Applied, error)
	// CheckWaiting decides r. A denial neither starts nor extends a cooldown. With reserve, a token
	// bucket may admit r with a delay; see [limiter.Call.Reserve].
	CheckWaiting(ctx context.Context, r *policy.Request, reserve bool) (policy.Decision, error)
	// Preview answers as CheckWaiting would, and charges nothing.
	Preview(ctx context.Context, r policy.Request) policy.Decision
}

// Leases takes the slots of concurrency limits.
type Leases interface {
	// Acquire returns a lease if r is admitted. waiting is set if the caller will retry, so a
	// denial starts no cooldown.
	Acquire(ctx context.Context, r *policy.Request, waiting bool) (policy.Lease, policy.Decision, error)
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

	queues    waitQueues
	standings standings
}

// isFinal reports whether a check that failed with err must not be repeated.
func (s *Scheduler) isFinal(err error) bool {
	return errors.Is(err, policy.ErrInput) || (s.Final != nil && errors.Is(err, s.Final))
}

// Wait blocks until r is admitted; see murmurate.Node.Wait.
func (s *Scheduler) Wait(ctx context.Context, r policy.Request) (policy.Decision, error) {
	if ctx.Value(oneAttemptKey{}) != nil {
		return s.Checker.CheckWaiting(ctx, &r, true)
	}

	w := waiter{scheduler: s, request: r, mayReserve: !r.Peek && !r.Receipt}
	applied, err := w.applied()
	if err == nil {
		err = s.stopErr(ctx)
	}
	if err != nil {
		return policy.Decision{}, err
	}
	w.queue = queueOf(&r, applied)
	w.slots, _ = ctx.Value(slotsKey{}).(*Slots)

	var atHead bool
	w.ticket, atHead = s.queues.enter(w.queue, demandOf(ctx, &r, applied))
	defer w.ticket.leave()
	d, err := w.queueAndCheck(ctx, atHead)
	switch {
	case err != nil:
	case r.Peek:
		d.Cost = 0
		d.Delay = 0
	case isOneTokenBucket(d.Limits):
		// A reserved token has been charged, so the caller gets it even if ctx ends. The wait is a few
		// milliseconds at most, which is also too short to look for a pause.
		time.Sleep(d.Delay)
	case d.Delay > 0:
		w.ticket.leave()
		err = w.awaitTurn(ctx, &d)
	}
	d.Allowed = err == nil
	return d, err
}

// waiter is the state of one call of Wait or WaitAcquire.
type waiter struct {
	scheduler *Scheduler
	request   policy.Request
	queue     queueKey
	ticket    *ticket // nil in WaitAcquire
	slots     *Slots  // nil unless the caller of Wait wants slots
	waited    bool    // whether it has spent time in the queue or asleep

	sent        time.Time // when the latest call to the owner began
	standing    standing
	turnBegins  time.Time // of the turn that it waits for; zero unless it has to wait for a bucket
	missedATurn bool      // whether another scheduler seems to have taken a turn of that bucket

	hasOpening     bool // whether the outlook has shown room for the next check
	mayReserve     bool // whether the request is of a kind that can reserve a token
	askedToReserve bool // whether its latest check asked for a reservation
	outbid         int  // how often the reservations of other schedulers have left no room for its own
}

// callContext returns the context of one call to the owner. The caller must call done.
//
// Once the request has waited, its deadline no longer cuts a call short; the bounds of
// the node or the client still do. Otherwise a wait that times out would look like an unreachable
// owner, and the failure mode could admit it. The deadline does bound the wait in an overloaded node's queue.
func (w *waiter) callContext(ctx context.Context) (call context.Context, done func()) {
	end, hasDeadline := ctx.Deadline()
	if !hasDeadline || !w.waited || errors.Is(ctx.Err(), context.Canceled) {
		return ctx, func() {}
	}
	call, cancel := context.WithCancel(detached(ctx, time.Until(end)))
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

// detached returns ctx without its end, for the call of a caller that has only so much time left.
func detached(ctx context.Context, left time.Duration) context.Context {
	return overload.WithCallerTimeout(context.WithoutCancel(ctx), max(left, 0))
}

// queueAndCheck checks whenever the queue lets it, until the request is admitted or retrying cannot help.
func (w *waiter) queueAndCheck(ctx context.Context, atHead bool) (policy.Decision, error) {
	if !atHead {
		if d, err := w.giveUpEarly(ctx); err != nil {
			return d, err
		}
		w.waited = true
	}

	for {
		if err := w.awaitCue(ctx); err != nil {
			w.ticket.leave() // the peek must not hold up the queue
			return w.peek(ctx), err
		}
		if !w.hasOpening {
			return w.askAtHead(ctx)
		}
		d, atHead, err := w.check(ctx)
		if err != nil || d.Allowed {
			return d, err
		}
		if atHead {
			return w.retryAtHead(ctx, d)
		}
		// An earlier caller has not been admitted either, so this one waits for a new cue.
		if err := w.scheduler.sleep(ctx, minSleep); err != nil {
			return d, err
		}
	}
}

// giveUpEarly returns an error if the request could not pass in time even without the callers before it.
func (w *waiter) giveUpEarly(ctx context.Context) (policy.Decision, error) {
	// In a queue that moves, the peeks would double the calls to the owner, and the answers to the checks are as fresh.
	if w.ticket.expectsRoom() {
		return policy.Decision{}, nil
	}
	d := w.peek(ctx)
	if ctx.Err() != nil {
		return d, nil //nolint:nilerr // awaitCue reports it
	}
	return d, giveUpErr(ctx, &d)
}

// awaitCue blocks until it is time to check for an opening, or until the caller is at the head without one.
func (w *waiter) awaitCue(ctx context.Context) error {
	for {
		c, err := w.ticket.cue()
		if err != nil {
			return err
		}
		w.standing = w.scheduler.standings.get(w.queue)
		w.turnBegins = time.Time{}
		w.hasOpening = c.opening.known()

		var due <-chan time.Time
		switch {
		case w.hasOpening:
			w.waited = true
			wait := w.untilCheck(ctx, c.opening)
			if wait <= 0 {
				return w.scheduler.stopErr(ctx)
			}
			due = time.After(wait)
		case c.atHead:
			return w.scheduler.stopErr(ctx)
		}
		if err := w.scheduler.block(ctx, due, w.ticket.changed); err != nil {
			return err
		}
	}
}

// askAtHead has the owner tell the head of the queue how long to wait, and retries until the request is admitted.
func (w *waiter) askAtHead(ctx context.Context) (d policy.Decision, err error) {
	if w.reserves(ctx) {
		if err := w.awaitHeadStart(ctx); err != nil {
			return w.peek(ctx), err
		}
	} else if d, err = w.giveWayFirst(ctx); err != nil {
		return d, err
	}
	d, err = w.attempt(ctx, &d)
	if err != nil {
		return d, err
	}
	return w.retryAtHead(ctx, d)
}

// retryAtHead repeats the check that was answered with d, until the request is admitted or retrying cannot help.
func (w *waiter) retryAtHead(ctx context.Context, d policy.Decision) (_ policy.Decision, err error) {
	w.hasOpening = false
	for err == nil && !d.Allowed {
		err = w.awaitRetry(ctx, &d)
		if err == nil {
			d, err = w.attempt(ctx, &d)
		}
	}
	return d, err
}

// attempt checks the request of the head, unless a leaky bucket would delay it beyond its deadline.
// last is the previous answer, or else empty. It returns an error only if retrying cannot help.
func (w *waiter) attempt(ctx context.Context, last *policy.Decision) (policy.Decision, error) {
	began := time.Now()
	// A needless peek would make a distant waiter late for its turn.
	if end, hasDeadline := ctx.Deadline(); hasDeadline && !anyDelayFits(last.Limits, time.Until(end)) {
		mayDelay, err := w.mayDelay()
		if err != nil {
			return policy.Decision{}, err
		}
		if mayDelay {
			if d := w.peek(ctx); d.Allowed && time.Now().Add(d.Delay).After(end) {
				return d, deadlineErr(d.Delay)
			}
		}
	}
	d, _, err := w.check(ctx)
	if d.Source == limiter.SourceDeniedCache { // it may repeat the answer to the peek
		w.sent = began
	}
	return d, err
}

// check has the request decided once, and reports whether a denied caller is at the head of the queue.
// It returns an error only if retrying cannot help.
func (w *waiter) check(ctx context.Context) (d policy.Decision, atHead bool, err error) {
	w.sent = time.Now()
	if err := w.ticket.beginCheck(w.sent); err != nil {
		return w.peek(ctx), false, err
	}
	d, err = w.decide(ctx)
	if d.Allowed {
		w.noteAdmission(&d) // before the next caller reads the standing
	}
	atHead = w.ticket.endCheck(&d)
	switch {
	case d.Allowed:
		return d, false, nil
	case w.scheduler.isFinal(err):
		return d, atHead, err
	case ctx.Err() != nil:
		return d, atHead, ctx.Err()
	}
	return d, atHead, giveUpErr(ctx, &d)
}

// anyDelayFits reports whether the limits include leaky buckets, and even their full queues drain in the given time.
func anyDelayFits(limits []policy.LimitResult, within time.Duration) (fits bool) {
	for i := range limits {
		l := &limits[i]
		if !l.Algorithm.Properties().Queues {
			continue
		}
		if !l.Source.Whole() || refillTime(l, l.Capacity-1) > within {
			return false
		}
		fits = true
	}
	return fits
}

// awaitRetry sleeps after the denial d until the next attempt is due. It peeks to update d periodically
// during a long wait, and to poll for a slot, so that one waiting caller is not reported as many denials.
func (w *waiter) awaitRetry(ctx context.Context, d *policy.Decision) error {
	w.waited = true
	for {
		wait := max(w.untilRetry(ctx, d), minSleep)
		if err := w.scheduler.sleep(ctx, min(wait, recheckInterval)); err != nil {
			return err
		}
		if _, needsSlot := minWait(d); !needsSlot && wait <= recheckInterval {
			return nil
		}
		w.sent = time.Now()
		peeked := w.peek(ctx)
		if peeked.Allowed {
			return w.scheduler.stopErr(ctx)
		}
		*d = peeked
		if err := giveUpErr(ctx, d); err != nil {
			return err
		}
	}
}

// mayDelay reports whether the policies in force can admit the request with a delay.
func (w *waiter) mayDelay() (bool, error) {
	applied, err := w.applied()
	return slices.ContainsFunc(applied, func(a policy.Applied) bool { return a.Plan.Delays() }), err
}

// applied returns the policies in force that apply to the request.
func (w *waiter) applied() ([]policy.Applied, error) {
	return w.scheduler.Checker.Apply(&w.request, w.request.Peek && !w.request.Receipt)
}

// queueOf returns the queue of the requests with the same policies and keys as r.
func queueOf(r *policy.Request, applied []policy.Applied) queueKey {
	policies := make([]string, len(applied))
	keys := make([]string, len(applied))
	for i := range applied {
		policies[i] = applied[i].Plan.Policy().Name
		keys[i] = applied[i].Key
	}
	return queueKey{strings.Join(policies, "\x00"), strings.Join(keys, "\x00"), inlineTag(r, applied)}
}

// inlineTag identifies the counters of r's inline limits. Limits of "2/min" and "3/day" can have one
// name, and a caller of the first must not queue behind one that waits for a day.
func inlineTag(r *policy.Request, applied []policy.Applied) (sum uint64) {
	if r.Limit == nil || len(applied) == 0 {
		return 0
	}
	limits := applied[0].Plan.Policy().Limits
	for i := range limits {
		sum += limits[i].Tag()
	}
	return sum
}

// giveUpErr returns an error if d shows that the request cannot pass, ever or before ctx's
// deadline. It ignores denials by a share or the failure mode, because the owner may return.
func giveUpErr(ctx context.Context, d *policy.Decision) error {
	if d.Allowed || !d.Source.Whole() {
		return nil
	}
	if d.RetryAfter == limiter.Never {
		return ErrNever
	}
	wait, _ := minWait(d)
	if end, hasDeadline := ctx.Deadline(); hasDeadline && time.Now().Add(wait).After(end) {
		return deadlineErr(wait)
	}
	return nil
}

// minWait returns the longest wait among the limits that deny in d. Concurrency limits set
// needsSlot instead, because a slot can be released at any time.
func minWait(d *policy.Decision) (wait time.Duration, needsSlot bool) {
	for i := range d.Limits {
		l := &d.Limits[i]
		switch {
		case l.Allowed || l.Shadow:
		case l.Algorithm == limiter.Concurrency && (l.ResetAfter > 0 || !l.Source.Whole()): // with no slot held, the denial is an override's
			needsSlot = true
		default:
			wait = max(wait, l.RetryAfter)
		}
	}
	return wait, needsSlot
}

func deadlineErr(wait time.Duration) error {
	return fmt.Errorf("murmurate: the request can pass in %v at the earliest: %w", wait, context.DeadlineExceeded)
}

// retryAfter returns how long to wait after d before the next attempt.
func retryAfter(d *policy.Decision) time.Duration {
	if d.RetryAfter == limiter.Never {
		return neverRetryInterval
	}
	// Polling would add to the load of a node that cannot decide.
	if wait, needsSlot := minWait(d); needsSlot && d.Source != limiter.SourceFailClosed {
		poll := slotPollInterval + rand.N(slotPollInterval) //nolint:gosec // jitter, so that no node always polls first
		return max(wait, poll)
	}
	return d.RetryAfter
}

// stopErr returns s.Closed if s is closing, and otherwise ctx's error.
func (s *Scheduler) stopErr(ctx context.Context) error {
	select {
	case <-s.Closing:
		return s.Closed
	default:
		return ctx.Err()
	}
}

// sleep waits for d. It fails if ctx ends or s closes first.
func (s *Scheduler) sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	return s.block(ctx, timer.C, nil)
}

// block waits until due or changed receives. Either may be nil. It fails if ctx ends or s closes first.
func (s *Scheduler) block(ctx context.Context, due <-chan time.Time, changed <-chan struct{}) error {
	select {
	case <-due:
		return nil
	case <-changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Closing:
		return s.Closed
	}
}

// peek evaluates the request without charging. A failure shows only in the decision's Source.
func (w *waiter) peek(ctx context.Context) policy.Decision {
	call, done := w.callContext(ctx)
	defer done()
	return w.scheduler.Checker.Preview(call, w.request)
}
