package budget

import (
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
)

// This file caps the connections of servers without locking new
// clients out. An HTTP server uses a [ConnLimiter] directly, and other servers through a [Listener].
//
// A listener that only stops accepting at its cap lets idle connections block
// health probes. Here a new connection replaces an idle one, and busy HTTP clients
// are asked to reconnect so that all get a turn.

const (
	// idleGrace protects a connection whose next request may be on its way.
	idleGrace = 250 * time.Millisecond
	// activeGrace is how long a request may hold a connection that a new client
	// needs. It ends stalled uploads and responses that nobody reads.
	activeGrace = 2 * time.Second
	// closeCandidates bounds the connections examined for one eviction.
	closeCandidates = 1024
)

// ConnLimiter caps the total number of connections of one or more servers.
type ConnLimiter struct {
	limit   int
	warn    func()        // logs that the cap is reached
	closed  chan struct{} // signals that a connection has closed
	waiting atomic.Int32  // accept loops that are waiting for room
	dropped atomic.Uint64 // connections closed because of the cap

	mu       sync.Mutex
	permits  *evictionSet[*ConnPermit]
	warnings logsample.Sampler[struct{}]
}

// NewConnLimiter returns a Limiter that allows limit connections, which must be at least 1.
func NewConnLimiter(limit int, log *slog.Logger) *ConnLimiter {
	return newLimiter(limit, func() {
		log.Warn("HTTP connection limit reached: closing idle connections; raise the open file limit (ulimit -n) to allow more", "limit", limit)
	})
}

func newLimiter(limit int, warn func()) *ConnLimiter {
	return &ConnLimiter{limit: limit, warn: warn, closed: make(chan struct{}, 1), permits: newEvictionSet[*ConnPermit](closeCandidates)}
}

// Handler returns next, but asks clients to reconnect while others wait for room.
func (l *ConnLimiter) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.waiting.Load() > 0 {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// ConnPermit is the place of one connection under the cap. Its methods are safe for concurrent use.
type ConnPermit struct {
	evictionEntry // idle from the end of its grace period

	limiter *ConnLimiter
	socket  net.Conn
}

// Add waits until there is room for socket, which the Limiter may later close to make room for
// another. It must not be a TLS connection, because closing one can block.
func (l *ConnLimiter) Add(socket net.Conn) *ConnPermit {
	for {
		permit, graceLeft := l.tryAdd(socket, idleGrace)
		if permit != nil {
			return permit
		}
		l.wait(min(graceLeft, idleGrace)) // an active connection may become idle meanwhile
	}
}

// tryAdd gives socket a permit that is protected for grace. At the cap, it closes the connection whose
// grace period ended first. If none has ended, it returns nil and the time until one does.
func (l *ConnLimiter) tryAdd(socket net.Conn, grace time.Duration) (permit *ConnPermit, graceLeft time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.permits.Len() >= l.limit {
		if _, due := l.warnings.Due(struct{}{}, time.Now()); due {
			l.warn()
		}
		victim, idle := l.permits.Victim(byIdleTime)
		if idle < 0 {
			return nil, time.Duration(-idle)
		}
		l.permits.Remove(victim)
		l.dropped.Add(1)
		_ = victim.socket.Close()
	}
	permit = &ConnPermit{limiter: l, socket: socket}
	permit.protect(time.Now(), grace)
	l.permits.Add(permit)
	return permit, 0
}

func byIdleTime(_ *ConnPermit, idle time.Duration) (rank float64, candidate bool) {
	return float64(idle), true
}

// Active notes that the head of a request has arrived.
func (s *ConnPermit) Active(now time.Time) { s.protect(now, activeGrace) }

// Idle notes that the connection waits for a request.
func (s *ConnPermit) Idle(now time.Time) { s.protect(now, idleGrace) }

func (s *ConnPermit) protect(now time.Time, grace time.Duration) {
	s.limiter.permits.Touch(&s.evictionEntry, now.Add(grace))
}

// Release frees the permit of a connection that has closed.
func (s *ConnPermit) Release() {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	l.permits.Remove(s)
	select {
	case l.closed <- struct{}{}:
	default:
	}
}

// wait blocks until a connection closes or d has passed.
func (l *ConnLimiter) wait(d time.Duration) {
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	select {
	case <-l.closed:
	case <-time.After(d):
	}
}
