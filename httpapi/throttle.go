package httpapi

import (
	"sync"
	"time"
)

// logEvery is the shortest time between two throttled log lines.
const logEvery = time.Minute

// throttle limits how often one kind of line is logged.
type throttle struct {
	mu      sync.Mutex
	logged  time.Time // zero: never
	skipped uint64    // lines left out since
}

// due reports whether a line may be written, and how many were left out since
// the last.
func (t *throttle) due(now time.Time) (skipped uint64, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.logged.IsZero() && now.Sub(t.logged) < logEvery {
		t.skipped++
		return 0, false
	}
	skipped, t.skipped, t.logged = t.skipped, 0, now
	return skipped, true
}
