package waiter

import (
	"context"
	"math"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// awaitTurn sleeps for the delay of an admitted request, and then through any pause that has begun
// meanwhile. The request is not charged again. The callers that a pause holds up leave the queue
// at the leaky bucket's rate, so that they do not all start when it ends.
func (w *waiter) awaitTurn(ctx context.Context, d *policy.Decision) error {
	s := w.scheduler
	w.waited = true
	w.request.ID = "" // a repeat would be admitted despite a pause
	// The peek for a pause begins a round trip early. Otherwise a distant caller would start late, and
	// too close to the next one.
	turn := time.Now().Add(d.Delay)
	if err := s.sleep(ctx, d.Delay-time.Since(w.sent)); err != nil {
		return err
	}
	if w.pauseLeft(ctx) == 0 {
		return s.sleep(ctx, time.Until(turn))
	}
	ticket, atHead := s.queues.enter(w.queue, demand{})
	defer ticket.leave()
	if !atHead {
		if err := ticket.awaitHead(ctx, s); err != nil {
			return err
		}
	}
	for wait := w.turnLength(d); wait > 0; wait = w.pauseLeft(ctx) {
		if err := s.sleep(ctx, wait); err != nil {
			return err
		}
	}
	return nil
}

// pauseLeft returns how long to sleep before asking again, or 0 if the request's key is in no pause
// or cooldown. A limit that is also exhausted reports a longer wait, so the shortest one counts.
func (w *waiter) pauseLeft(ctx context.Context) time.Duration {
	paused := false
	left := recheckInterval
	for _, l := range w.peek(ctx).Limits {
		if l.Cooling && !l.Shadow {
			paused = true
			if l.RetryAfter > 0 {
				left = min(left, l.RetryAfter)
			}
		}
	}
	if !paused {
		return 0
	}
	return max(left, minSleep)
}

// turnLength returns the time that the request takes up in the slowest leaky bucket of d.
func (w *waiter) turnLength(d *policy.Decision) time.Duration {
	length := time.Nanosecond
	for i := range d.Limits {
		if l := &d.Limits[i]; l.Algorithm.Properties().Queues && !l.Shadow && l.Limit > 0 {
			length = max(length, refillTime(l, w.costIn(d, i)))
		}
	}
	return length
}

// costIn returns the request's cost in limit i of d.
func (w *waiter) costIn(d *policy.Decision, i int) int64 {
	if i == d.Closest() { // a decision has the cost of that limit only
		return d.Cost
	}
	return max(w.request.Cost, 1)
}

// refillTime returns the time in which the bucket l regains the given units, at most about a century.
func refillTime(l *policy.LimitResult, units int64) time.Duration {
	nanoseconds := float64(l.Window) * float64(units) / float64(max(l.Limit, 1))
	return time.Duration(min(nanoseconds, math.MaxInt64/2))
}
