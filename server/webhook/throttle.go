package webhook

import (
	"net/http"
	"time"
)

const (
	// maxInFlight is the most requests that a receiver gets at once.
	maxInFlight = 16
	// maxPause is the pause after 410, and bounds Retry-After. Deliveries therefore resume
	// without an operator after a receiver has sent either by mistake.
	maxPause = time.Hour
	// maxOverloadPause bounds the pause for an overloaded receiver that names no time. It is
	// short, because a single event that always causes a 504 delays the others by this much.
	maxOverloadPause = time.Minute
)

// throttle decides when one receiver may get a request. An answer that asks for fewer requests
// pauses all of them. After the pause the receiver gets one request, and each attempt that
// causes no new pause allows one more at once.
type throttle struct {
	pausedUntil   time.Time
	concurrency   int           // 1 to maxInFlight
	overloadPause time.Duration // the next pause for which the receiver names no time
}

func newThrottle() *throttle {
	return &throttle{concurrency: maxInFlight, overloadPause: minBackoff}
}

func (t *throttle) paused(now time.Time) bool {
	return now.Before(t.pausedUntil)
}

// allows reports whether a request may start beside those in flight.
func (t *throttle) allows(inFlight int, now time.Time) bool {
	return !t.paused(now) && inFlight < t.concurrency
}

// record adapts the throttle to the answer of an attempt.
func (t *throttle) record(a answer, now time.Time) {
	switch {
	case a.status == http.StatusGone:
		t.pause(maxPause, now)
	case a.retryAfter > 0:
		t.pause(min(a.retryAfter, maxPause), now)
	case t.paused(now):
		// The request began before the pause, so it shows neither recovery nor further overload.
	case a.overloaded():
		t.pause(t.overloadPause, now)
		t.overloadPause = min(2*t.overloadPause, maxOverloadPause)
	default:
		t.concurrency = min(t.concurrency+1, maxInFlight)
		t.overloadPause = minBackoff
	}
}

// pause stops requests for d. It keeps a longer pause, because answers can arrive out of order.
func (t *throttle) pause(d time.Duration, now time.Time) {
	t.concurrency = 1
	end := now.Add(d)
	if end.After(t.pausedUntil) {
		t.pausedUntil = end
	}
}
