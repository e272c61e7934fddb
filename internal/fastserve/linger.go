package fastserve

import (
	"io"
	"time"
)

// lingerTime and lingerBytes bound what is discarded of a refused request.
const (
	lingerTime  = 2 * time.Second
	lingerBytes = 32 << 20
)

// linger ends the stream to the client, and discards what the client still sends. Closing a socket
// with unread input resets the connection, and the client may then never read the answer
// (RFC 9112, section 9.6).
func (c *conn) linger() {
	now := time.Now()
	c.slot.Idle(now)
	_ = c.closeWrite()
	c.setReadDeadline(now.Add(lingerTime))
	if c.idle.Store(true); !c.server.closing.Load() {
		_, _ = io.CopyN(io.Discard, c.socket, lingerBytes)
	}
}

func (c *conn) closeWrite() error {
	if s, ok := c.stream.(interface{ CloseWrite() error }); ok {
		return s.CloseWrite()
	}
	return nil
}
