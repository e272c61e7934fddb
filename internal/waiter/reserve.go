package waiter

import (
	"context"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// lead is how far ahead a scheduler that has a fast bucket to itself reserves. The bucket loses no
// token unless a caller wakes later than that. The rest of [timing.MaxReservation] is left to other schedulers.
const lead = 3 * time.Millisecond

// leastHeadStart is how long before the next turn a scheduler asks for it, if it has had the last one.
const leastHeadStart = 2 * time.Millisecond

type oneAttemptKey struct{}

// WithOneAttempt returns a context with which [Scheduler.Wait] only checks the request, may reserve for
// it, and returns without waiting.
//
// It is for the HTTP API, which knows its node only by public methods. The client's scheduler does the waiting.
func WithOneAttempt(ctx context.Context) context.Context {
	return context.WithValue(ctx, oneAttemptKey{}, true)
}

// isOneTokenBucket reports whether d has no limit but a token bucket. Only then can a request reserve.
func isOneTokenBucket(d *policy.Decision) bool {
	return len(d.Limits) == 1 && d.Limits[0].Algorithm == limiter.TokenBucket
}

// reserves reports whether the next check asks for a reservation. The owner may still refuse it.
func (w *waiter) reserves(ctx context.Context) bool {
	if !w.mayReserve || !w.standing.pace.fast {
		return false
	}
	// A reservation is not refunded, so it must not outlast the deadline.
	end, hasDeadline := ctx.Deadline()
	return !hasDeadline || time.Until(end) > 2*timing.MaxReservation
}

// awaitPlace blocks the head until its scheduler may have one more reservation.
//
// Each scheduler has the same number of places, and a caller holds one from its check until its turn.
// The owner serves reservations in order, so the schedulers get equal parts, however many callers they have.
func (w *waiter) awaitPlace(ctx context.Context) error {
	for {
		freed := w.ticket.takePlace(w.standing.places())
		if freed == nil {
			break
		}
		w.waited = true
		select {
		case <-freed:
			w.standing = w.scheduler.standings.get(w.queue) // the callers before it have updated that
		case <-ctx.Done():
			return ctx.Err()
		case <-w.scheduler.Closing:
			return w.scheduler.Closed
		}
	}
	turn, places := w.standing.pace.turn, w.standing.places()

	// Near and far schedulers should fill their places alike, so a slow check does not hold up the next.
	if places > 1 && w.standing.roundTrip > turn/2 {
		w.ticket.stepOut()
	}

	// If the next turn is far off, those who were denied ask for it first.
	wait := time.Until(w.standing.since.Add(turn - leastHeadStart))
	if w.standing.pace.fast && turn > leastHeadStart && wait > 0 {
		w.waited = true
		return w.scheduler.sleep(ctx, wait)
	}
	return nil
}

// places returns how many reservations the scheduler may have at once. A delay beyond lead shows that others
// reserve too. All then take fewer places, because once the owner has to deny, the nearest would always win.
func (s *standing) places() int {
	if !s.pace.fast {
		return 1
	}
	room := float64(timing.MaxReservation-s.delay) / float64(timing.MaxReservation-lead)
	held := lead + min(s.roundTrip, timing.MaxReservation) // a place is in use during the check too
	turns := float64(held) / float64(s.pace.turn)
	return max(int(math.Ceil(turns*min(room, 1))), 1)
}

// headStart returns how long before its turn a waiter asks again, if other schedulers had reserved too far
// ahead. It grows with each denial, so that the one that has waited longest comes first.
func headStart(denials int) time.Duration {
	return timing.MaxReservation - (timing.MaxReservation-leastHeadStart)/time.Duration(denials+1)
}

// takePlace gives t a place unless the queue has that many in use. Otherwise it returns a channel that
// receives when to try again. Only the head may call it.
func (t *ticket) takePlace(places int) (freed <-chan struct{}) {
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	if t.queue.places < places {
		t.queue.places++
		t.hasPlace = true
		return nil
	}
	t.queue.placeFreed = make(chan struct{})
	return t.queue.placeFreed
}

func (t *ticket) freePlaceLocked() {
	if !t.hasPlace {
		return
	}
	t.queue.places--
	if t.queue.placeFreed != nil {
		close(t.queue.placeFreed)
		t.queue.placeFreed = nil
	}
}
