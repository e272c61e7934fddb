package pacer

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxHolds bounds how many keys are held back at once.
	maxHolds = 1024
	// maxHold bounds how long one response can hold a key. Some servers send a Retry-After of
	// thousands of years.
	maxHold = limiter.MaxPause
)

// Holds records, for each key, until when the server has asked for no requests. The zero value
// is empty.
type Holds struct {
	mu    sync.Mutex
	until map[string]time.Time
}

// set blocks requests with key for the duration pause, at most maxHold. It keeps an existing
// later time, because responses can arrive out of order.
func (h *Holds) set(key string, now time.Time, pause time.Duration) {
	if pause <= 0 {
		return
	}
	until := now.Add(min(pause, maxHold))
	h.mu.Lock()
	defer h.mu.Unlock()
	if until.Before(h.until[key]) {
		return
	}
	if h.until == nil {
		h.until = make(map[string]time.Time)
	}
	if _, held := h.until[key]; !held && len(h.until) >= maxHolds {
		h.makeRoomLocked(now)
	}
	h.until[key] = until
}

// makeRoomLocked deletes the expired holds or, if there are none, the one that expires first.
func (h *Holds) makeRoomLocked(now time.Time) {
	var first string
	for key, until := range h.until {
		if !until.After(now) {
			delete(h.until, key)
		} else if end, ok := h.until[first]; !ok || until.Before(end) {
			first = key
		}
	}
	if len(h.until) >= maxHolds {
		delete(h.until, first)
	}
}

// remaining returns how much longer key is held, or 0 or less if it is not.
func (h *Holds) remaining(key string, now time.Time) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	until, held := h.until[key]
	if !held {
		return 0
	}
	if !until.After(now) {
		delete(h.until, key)
	}
	return until.Sub(now)
}
