package overload

import (
	"container/list"
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

const (
	// MaxWait is the longest wait of a request. Refusing an ordinary check takes nearly as much work as deciding
	// it, so a much shorter wait would leave a node with many connections busy refusing.
	MaxWait = 5 * time.Second
	// maxBulkWait is that of a batch that must be stored, which is much cheaper to refuse.
	// The backlog of a spike is gone after that time.
	maxBulkWait = 1750 * time.Millisecond
)

// ErrOverloaded means that a check has given up in the queue.
var ErrOverloaded = errors.New("the node is overloaded: retry later, or give the cluster more CPU; this attempt was not charged")

// ErrSilent means that a check has waited in the queue until its deadline, for nodes that have answered
// nothing in that time. It should be treated as if it had been sent, and had got no answer either.
var ErrSilent = errors.New("the owner has answered no check in time")

// Patience is how long one request may wait, in all of its calls of [Queue.Wait] together. The zero value
// allows MaxWait, but at most half of the caller's time, so that the check still has time to run.
type Patience struct {
	// Deadline, if it is not zero, replaces that of the context.
	Deadline time.Time

	spent time.Duration
}

// limits returns until when the request waits for a busy node, and until when for a silent owner.
func (p *Patience) limits(ctx context.Context, d *Demand, now time.Time, deadline time.Duration) (busy, silent time.Time) {
	forBusy := MaxWait
	if d.isBulk() && d.stored {
		forBusy = maxBulkWait
	}
	if d.isBulk() {
		// Batches that arrived together would otherwise be refused and sent again together, and single
		// checks would wait behind each such wave.
		forBusy -= rand.N(forBusy / 3) //nolint:gosec // it is no secret
	}
	forSilent := deadline
	urgency := UrgencyOf(ctx)
	if timeout, known := urgency.timeoutInQueue(); known {
		forBusy = min(forBusy, timeout/2)
		forSilent = min(forSilent, timeout)
	}
	forBusy -= p.spent + urgency.AlreadyWaited

	end := p.Deadline
	if end.IsZero() {
		end, _ = ctx.Deadline()
	}
	if !end.IsZero() {
		forBusy = min(forBusy, end.Sub(now)/2)
		forSilent = min(forSilent, end.Sub(now))
	}
	if d.isBulk() && d.stored {
		// One late call makes a whole batch unanswered, so a busy owner can look silent for a moment.
		forSilent = max(forSilent, forBusy)
	}
	return now.Add(forBusy), now.Add(forSilent)
}

// waiter is a Demand in the queue.
type waiter struct {
	demand Demand
	woken  chan struct{}
	// busyUntil and silentUntil are the results of Patience.limits.
	busyUntil, silentUntil time.Time

	// The lock of the turns or the window where it waits guards the rest.
	place  *list.Element // in its line, or nil
	joined time.Time     // when it began to wait in its lane
	permit Permit
}

func (w *waiter) wake() { w.woken <- struct{}{} }

// sleep reports whether w is woken before the given time, and before ctx ends.
func (w *waiter) sleep(ctx context.Context, until time.Time) bool {
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-w.woken:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// Wait returns when the checks of d may start. The error is [ErrOverloaded], [ErrSilent] or
// context.Canceled, and comes with a zero permit.
func (q *Queue) Wait(ctx context.Context, d Demand, patience *Patience) (Permit, error) {
	began := time.Now()
	w := &waiter{demand: d, woken: make(chan struct{}, 1)}
	w.busyUntil, w.silentUntil = patience.limits(ctx, &d, began, q.options.Deadline)

	err := ErrOverloaded
	if w.busyUntil.After(began) {
		err = q.wait(ctx, w)
	}
	if !errors.Is(err, ErrSilent) { // that wait has taken the place of a call
		patience.spent += time.Since(began)
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return Permit{}, context.Canceled
	}
	if errors.Is(err, ErrOverloaded) {
		q.refused.Add(uint64(d.Checks))
	}
	return w.permit, err
}

// Pace takes a turn for a request that has failed before it became a check. Otherwise a flood of invalid
// requests could keep the node from hearing its peers.
func (q *Queue) Pace(ctx context.Context) {
	d := Demand{Checks: 1}
	if q.TryEnter(&d, new(Permit)) {
		return
	}
	// It reserves no room, because a full queue must not let it pass. Connections bound the number of such requests.
	q.turns.callers.Add(1)
	defer q.turns.callers.Add(-1)
	w := &waiter{demand: d, woken: make(chan struct{}, 1), busyUntil: time.Now().Add(MaxWait)}
	w.awaitTurn(ctx, &q.turns)
}

func (q *Queue) wait(ctx context.Context, w *waiter) error {
	if !q.reserve(&w.demand) {
		return ErrOverloaded
	}
	defer q.unreserve(&w.demand)

	if !w.awaitTurn(ctx, &q.turns) {
		return ErrOverloaded
	}
	if w.demand.calls == 0 {
		return nil
	}
	return w.awaitRoom(ctx, q)
}

// awaitTurn reports whether w has got a turn, or needs none.
func (w *waiter) awaitTurn(ctx context.Context, t *turns) bool {
	if !t.join(w) {
		return true
	}
	if w.sleep(ctx, w.busyUntil) {
		return true
	}
	if t.withdraw(w) {
		return false
	}
	<-w.woken // the turn came just as w gave up, and awaitRoom needs an empty channel
	return true
}

// awaitRoom sets w.permit, or returns why it could not.
func (w *waiter) awaitRoom(ctx context.Context, q *Queue) error {
	n := q.windowFor(&w.demand)
	if !n.join(w) {
		return nil
	}

	// Which limit applies shows only later, so look again at the earlier one.
	until := w.busyUntil
	if w.silentUntil.Before(until) {
		until = w.silentUntil
	}
	for !w.sleep(ctx, until) {
		err := ErrOverloaded
		until = w.busyUntil
		if n.isSilent(w) {
			err = ErrSilent
			until = w.silentUntil
		}
		if ctx.Err() == nil && time.Now().Before(until) {
			continue
		}

		if n.withdraw(w) {
			return err
		}
		break // the permit came just as w gave up
	}
	return nil
}
