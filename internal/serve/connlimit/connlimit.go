package connlimit

import (
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
)

const (
	// idleGrace protects a connection whose next request may be on its way.
	idleGrace = 250 * time.Millisecond
	// activeGrace is how long a request may hold a connection that a new client
	// needs. It ends stalled uploads and responses that nobody reads.
	activeGrace = 2 * time.Second
	// candidates bounds the connections examined for one eviction.
	candidates = 1024
)

// Limiter caps the total number of connections of one or more servers.
type Limiter struct {
	limit   int
	log     *slog.Logger
	started time.Time
	closed  chan struct{} // signals that a connection has closed
	waiting atomic.Int32  // accept loops that are waiting for room

	mu       sync.Mutex
	slots    map[*Slot]struct{}
	warnings logsample.Sampler[struct{}]
}

// New returns a Limiter that allows limit connections, which must be at least 1.
func New(limit int, log *slog.Logger) *Limiter {
	return &Limiter{limit: limit, log: log, closed: make(chan struct{}, 1), started: time.Now(), slots: make(map[*Slot]struct{})}
}

// Handler returns next, but asks clients to reconnect while others wait for room.
func (l *Limiter) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.waiting.Load() > 0 {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// Slot is the place of one connection under the cap. Its methods are safe for concurrent use.
type Slot struct {
	limiter  *Limiter
	socket   net.Conn
	graceEnd atomic.Int64 // since limiter.started
}

// Add waits until there is room for socket, which the Limiter may later close to make room for
// another. It must not be a TLS connection, because closing one can block.
func (l *Limiter) Add(socket net.Conn) *Slot {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.makeRoom()
	s := &Slot{limiter: l, socket: socket}
	s.Idle(time.Now())
	l.slots[s] = struct{}{}
	return s
}

// Active notes that the head of a request has arrived.
func (s *Slot) Active(now time.Time) { s.protect(now, activeGrace) }

// Idle notes that the connection waits for a request.
func (s *Slot) Idle(now time.Time) { s.protect(now, idleGrace) }

func (s *Slot) protect(now time.Time, grace time.Duration) {
	s.graceEnd.Store(int64(now.Sub(s.limiter.started) + grace))
}

// Release frees the slot of a connection that has closed.
func (s *Slot) Release() {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.slots, s)
	select {
	case l.closed <- struct{}{}:
	default:
	}
}

// makeRoom returns when another connection fits. It releases mu while it waits.
func (l *Limiter) makeRoom() {
	for len(l.slots) >= l.limit {
		if _, due := l.warnings.Due(struct{}{}, time.Now()); due {
			l.log.Warn("HTTP connection limit reached: closing idle connections; raise the open file limit (ulimit -n) to allow more", "limit", l.limit)
		}
		slot, graceEnd := l.oldest()
		if wait := graceEnd - time.Since(l.started); wait > 0 {
			l.wait(min(wait, idleGrace)) // an active connection may become idle meanwhile
			continue
		}
		delete(l.slots, slot)
		_ = slot.socket.Close()
	}
}

// oldest returns the slot whose grace period ends first, among a random sample.
func (l *Limiter) oldest() (oldest *Slot, graceEnd time.Duration) {
	seen := 0
	for slot := range l.slots {
		if end := time.Duration(slot.graceEnd.Load()); oldest == nil || end < graceEnd {
			oldest = slot
			graceEnd = end
		}
		seen++
		if seen == candidates {
			break
		}
	}
	return oldest, graceEnd
}

// wait releases mu until a connection closes or d has passed.
func (l *Limiter) wait(d time.Duration) {
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-l.closed:
	case <-time.After(d):
	}
}
