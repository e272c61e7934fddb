package connlimit

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/base/socket"
)

// Listener caps the connections of a protocol whose clients stay connected, such as Redis or
// gRPC. At the cap, a new connection replaces one that has been sent nothing for two seconds.
// If there is none, the new connection is closed.
type Listener struct {
	net.Listener
	limit   int
	log     *slog.Logger
	started time.Time
	dropped atomic.Uint64

	mu       sync.Mutex
	conns    map[*conn]struct{}
	warnings logsample.Sampler[struct{}]
}

// Listen allows limit connections on l, which must return them as *net.TCPConn.
func Listen(l net.Listener, limit int, log *slog.Logger) *Listener {
	return &Listener{Listener: l, limit: limit, log: log, started: time.Now(), conns: make(map[*conn]struct{})}
}

// Accept returns the next connection for which there is room.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := &conn{Conn: socket.New(accepted.(*net.TCPConn)), listener: l}
		c.touch()
		surplus := l.add(c)
		if surplus != nil {
			l.dropped.Add(1)
			_ = surplus.Close()
		}
		if surplus != c {
			return c, nil
		}
	}
}

// add tracks c, and returns the connection to close if there is one too many.
func (l *Listener) add(c *conn) (surplus *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[c] = struct{}{}
	if len(l.conns) <= l.limit {
		return nil
	}
	if _, due := l.warnings.Due(struct{}{}, time.Now()); due {
		l.log.Warn("connection limit reached: closing idle or new connections; raise the open file limit (ulimit -n) to allow more",
			"address", l.Addr().String(), "limit", l.limit)
	}
	surplus = c
	oldest := c.lastWrite.Load() - int64(activeGrace)
	seen := 0
	for other := range l.conns {
		if last := other.lastWrite.Load(); last <= oldest {
			surplus = other
			oldest = last
		}
		seen++
		if seen == candidates {
			break
		}
	}
	return surplus
}

// Stats returns the number of open connections, and of those closed because of the cap.
func (l *Listener) Stats() (open int, dropped uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.conns), l.dropped.Load()
}

// conn notes writes rather than reads, so that a client cannot hold its place by trickling in
// a request that never ends.
type conn struct {
	socket.Conn
	listener  *Listener
	lastWrite atomic.Int64 // since listener.started
}

func (c *conn) touch() { c.lastWrite.Store(int64(time.Since(c.listener.started))) }

func (c *conn) Write(p []byte) (int, error) {
	c.touch()
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.listener.mu.Lock()
	delete(c.listener.conns, c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}
