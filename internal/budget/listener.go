package budget

import (
	"log/slog"
	"net"

	"github.com/murmurate/murmurate/internal/base/socket"
)

// Listener caps the connections of a protocol whose clients stay connected, such as Redis or
// gRPC. At the cap, a new connection replaces one that has been sent nothing for two seconds.
// If there is none, the new connection is closed.
type Listener struct {
	net.Listener
	limiter *ConnLimiter
}

// Listen allows limit connections on l, which must return them as *net.TCPConn.
func Listen(l net.Listener, limit int, log *slog.Logger) *Listener {
	warn := func() {
		log.Warn("connection limit reached: closing idle or new connections; raise the open file limit (ulimit -n) to allow more",
			"address", l.Addr().String(), "limit", limit)
	}
	return &Listener{Listener: l, limiter: newLimiter(limit, warn)}
}

// Accept returns the next connection for which there is room.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := socket.New(accepted.(*net.TCPConn))
		permit, _ := l.limiter.tryAdd(c, activeGrace)
		if permit != nil {
			return &conn{Conn: c, permit: permit}, nil
		}
		l.limiter.dropped.Add(1)
		_ = c.Close()
	}
}

// Stats returns the number of open connections, and of those closed because of the cap.
func (l *Listener) Stats() (open int, dropped uint64) {
	l.limiter.mu.Lock()
	defer l.limiter.mu.Unlock()
	return l.limiter.permits.Len(), l.limiter.dropped.Load()
}

// conn notes writes rather than reads, so that a client cannot hold its place by trickling in
// a request that never ends.
type conn struct {
	socket.Conn
	permit *ConnPermit
}

func (c *conn) Write(p []byte) (int, error) {
	c.permit.protect(c.permit.limiter.permits.Now(), activeGrace)
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.permit.Release()
	return c.Conn.Close()
}
