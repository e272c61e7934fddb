package client

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/policy"
)

const (
	// minThrottle is how many concurrent checks a client always sends.
	minThrottle = 128
	// answersPerStep is how many answers let it send one more.
	answersPerStep = 16
	// throttleFor is how many timeouts after the last refusal a client sends all checks again.
	throttleFor = 5
)

var errThrottled = fmt.Errorf("murmurate: not sent, because earlier checks were refused: %w", policy.ErrOverloaded)

// throttle bounds a client's concurrent checks while the nodes refuse some as overloaded. A refusal costs
// a node time too, and at a few times its peak it would have none left to decide. The zero value bounds nothing.
type throttle struct {
	active atomic.Bool // changes only under mu

	mu        sync.Mutex
	limit     float64
	reducedAt time.Time
}

// admits reports whether to send a check while that many others are waiting.
func (t *throttle) admits(waiting int32, timeout time.Duration) bool {
	if !t.active.Load() {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if float64(waiting) < t.limit {
		return true
	}

	// Without refusals from the nodes, the others are waiting for an outage, or the flood is over.
	if time.Since(t.reducedAt) > throttleFor*timeout {
		t.active.Store(false)
	}
	return !t.active.Load()
}

// noteRefusal halves the limit, because of a check that was sent at the given time.
func (t *throttle) noteRefusal(sent time.Time, waiting int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sent.Before(t.reducedAt) {
		return // it was sent under a higher limit
	}

	before := float64(waiting)
	if t.active.Load() {
		before = min(before, t.limit)
	}
	t.limit = max(min(before/2, crowd), minThrottle)
	t.reducedAt = time.Now()
	t.active.Store(true)
}

// noteAnswer raises the limit a little.
func (t *throttle) noteAnswer() {
	if !t.active.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.limit += 1.0 / answersPerStep
}
