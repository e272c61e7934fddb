package webhook

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// The wait between the attempts for one event doubles from minBackoff to maxBackoff.
	minBackoff = time.Second
	maxBackoff = 10 * time.Minute
	// maxAge is the age from which an event that fails is not retried.
	maxAge = 24 * time.Hour
)

// delivery is an event that is due, in flight or waiting for its next attempt.
type delivery struct {
	message message
	backoff time.Duration
	retry   *time.Timer // nil until an attempt has failed
	done    []func()    // called when it is removed
}

func (d *delivery) tooOld(now time.Time) bool {
	return now.Sub(d.message.Timestamp) >= maxAge
}

// dispatch starts attempts until ctx ends.
func (s *Sender) dispatch(ctx context.Context) {
	for ctx.Err() == nil {
		var resume <-chan time.Time
		pause := s.startAttempts(ctx)
		if pause > 0 {
			resume = time.After(pause)
		}
		select {
		case <-s.changed:
		case <-resume:
		case <-ctx.Done():
		}
	}
}

// wake makes dispatch look at the due deliveries again.
func (s *Sender) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// startAttempts starts as many due deliveries as the throttle allows. It returns the rest of the
// throttle's pause, which is not positive if there is none.
func (s *Sender) startAttempts(ctx context.Context) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()

	// An attempt keeps its throttle, so that a late 410 from a replaced URL does not pause the new one.
	e := s.endpoint.Load()
	t := s.throttle
	for len(s.due) > 0 && t.allows(s.inFlight, now) {
		d := s.due[0]
		s.due[0] = nil // the array must not keep a delivered event's key
		s.due = s.due[1:]
		s.inFlight++
		s.running.Go(func() { s.attempt(ctx, d, e, t) })
	}
	return t.pausedUntil.Sub(now)
}

// attempt posts d to e once, and then removes it or schedules a retry.
func (s *Sender) attempt(ctx context.Context, d *delivery, e *Endpoint, t *throttle) {
	defer s.endAttempt()
	if e.URL == "" {
		s.remove(d, &s.totals.dropped)
		return
	}
	a, err := e.post(ctx, s.client, d.message)
	for _, old := range s.recordAnswer(t, a) {
		s.expire(old, err)
	}
	switch {
	case err == nil:
		s.remove(d, &s.totals.delivered)
	case ctx.Err() != nil: // d stays pending, to be saved
	case d.tooOld(time.Now()):
		s.expire(d, err)
	default:
		s.warn("webhook delivery failed, and will be retried", "id", d.message.Data.ID, "error", err)
		s.retryLater(d)
	}
}

// recordAnswer passes a to the throttle. If that pauses the current receiver, it takes the
// deliveries that are too old out of the queue and returns them. They would otherwise expire
// only one per pause.
func (s *Sender) recordAnswer(t *throttle, a answer) (tooOld []*delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	wasPaused := s.throttle.paused(now)
	t.record(a, now)
	if wasPaused || !s.throttle.paused(now) {
		return nil
	}
	s.due = slices.DeleteFunc(s.due, func(d *delivery) bool {
		if !d.tooOld(now) {
			return false
		}
		tooOld = append(tooOld, d)
		return true
	})
	return tooOld
}

func (s *Sender) endAttempt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight--
	if s.isIdleLocked() {
		close(s.idle)
	}
	s.wake()
}

// expire gives up on d. err is the receiver's latest failure.
func (s *Sender) expire(d *delivery, err error) {
	event := &d.message.Data
	s.warn("webhook event expired: it could not be delivered for a day", "id", event.ID, "policy", event.Policy, "key", event.Fingerprint, "error", err)
	s.remove(d, &s.totals.expired)
}

// remove forgets d, and counts it in total, a field of s.totals.
func (s *Sender) remove(d *delivery, total *uint64) {
	s.mu.Lock()
	delete(s.pending, d.message.Data.ID)
	s.unsaved = true
	*total++
	s.mu.Unlock()

	for _, done := range d.done {
		done()
	}
}

// retryLater makes d due again after its backoff.
func (s *Sender) retryLater(d *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.totals.failures++
	wait := d.backoff - rand.N(d.backoff/4) //nolint:gosec // jitter
	d.backoff = min(2*d.backoff, maxBackoff)
	d.retry = time.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.makeDueLocked(d)
	})
}
