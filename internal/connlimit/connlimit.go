package connlimit

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// idleGrace protects a connection whose next request may be on its way.
	idleGrace = 250 * time.Millisecond
	// activeGrace is how long a request may hold a connection that a new client
	// needs. It ends stalled uploads and responses that nobody reads.
	activeGrace = 2 * time.Second
	// candidates bounds the connections examined for one eviction.
	candidates  = 1024
	logInterval = 10 * time.Second
)

// Limiter caps the total number of connections of one or more servers.
type Limiter struct {
	limit   int
	log     *slog.Logger
	closed  chan struct{} // signals that a connection has closed
	waiting atomic.Int32  // accept loops that are waiting for room

	mu     sync.Mutex
	conns  map[net.Conn]time.Time // when each connection's grace period ends
	logged time.Time
}

// New returns a Limiter that allows limit connections, which must be at least 1.
func New(limit int, log *slog.Logger) *Limiter {
	return &Limiter{limit: limit, log: log, closed: make(chan struct{}, 1), conns: make(map[net.Conn]time.Time)}
}

// Apply puts a server under the cap. It replaces the server's ConnState hook and wraps its handler.
func (l *Limiter) Apply(server *http.Server) {
	next := server.Handler
	server.ConnState = l.connState
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.waiting.Load() > 0 {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

func (l *Limiter) connState(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if state == http.StateNew {
		l.makeRoom() // net/http reports StateNew from its accept loop, which waits meanwhile
	} else if _, ok := l.conns[conn]; !ok {
		return // already evicted
	}
	switch state {
	case http.StateNew, http.StateIdle:
		l.conns[conn] = time.Now().Add(idleGrace)
	case http.StateActive:
		l.conns[conn] = time.Now().Add(activeGrace)
	case http.StateClosed, http.StateHijacked:
		delete(l.conns, conn)
		select {
		case l.closed <- struct{}{}:
		default:
		}
	}
}

// makeRoom returns when another connection fits. It releases mu while it waits.
func (l *Limiter) makeRoom() {
	for len(l.conns) >= l.limit {
		if time.Since(l.logged) >= logInterval {
			l.logged = time.Now()
			l.log.Warn("HTTP connection limit reached: closing idle connections; raise the open file limit (ulimit -n) to allow more", "limit", l.limit)
		}
		conn, graceEnd := l.oldest()
		if wait := time.Until(graceEnd); wait > 0 {
			l.wait(min(wait, idleGrace)) // an active connection may become idle meanwhile
			continue
		}
		delete(l.conns, conn)
		if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn() // closing a TLS connection writes to it, which can block
		}
		_ = conn.Close()
	}
}

// oldest returns the connection whose grace period ends first, among a random sample.
func (l *Limiter) oldest() (oldest net.Conn, graceEnd time.Time) {
	seen := 0
	for conn, end := range l.conns {
		if oldest == nil || end.Before(graceEnd) {
			oldest, graceEnd = conn, end
		}
		if seen++; seen == candidates {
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
