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
		slot, _ := l.limiter.tryAdd(c, activeGrace)
		if slot != nil {
			return &conn{Conn: c, slot: slot}, nil
		}
		l.limiter.dropped.Add(1)
		_ = c.Close()
	}
}

// Stats returns the number of open connections, and of those closed because of the cap.
func (l *Listener) Stats() (open int, dropped uint64) {
	l.limiter.mu.Lock()
	defer l.limiter.mu.Unlock()
	return l.limiter.slots.Len(), l.limiter.dropped.Load()
}

// conn notes writes rather than reads, so that a client cannot hold its place by trickling in
// a request that never ends.
type conn struct {
	socket.Conn
	slot *ConnSlot
}

func (c *conn) Write(p []byte) (int, error) {
	c.slot.protect(c.slot.limiter.slots.Now(), activeGrace)
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.slot.Release()
	return c.Conn.Close()
}
