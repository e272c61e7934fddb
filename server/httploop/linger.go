package httploop

import (
	"io"
	"time"
)

// lingerTime and lingerBytes bound what is discarded of a refused request, so that a client that is still
// sending can read the refusal. Beyond them, its connection is reset.
const (
	lingerTime  = 2 * time.Second
	lingerBytes = 32 << 20
)

// refuse sends a last response. It returns false, because the connection does not stay open.
func (c *conn) refuse(response string) bool {
	c.flush()
	c.renewDeadlines(time.Now())
	c.dropRequest()
	_, _ = io.WriteString(c.stream, response)
	c.linger()
	return false
}

// dropRequest frees the memory of a request after which the connection closes.
func (c *conn) dropRequest() {
	c.request.body.Reset(nil)
	c.in.discard(len(c.in.bytes()))
	c.memory.endRequest()
}

// linger ends the stream to the client, and discards what the client still sends. Closing a socket
// with unread input resets the connection, and the client may then never read the answer
// (RFC 9112, section 9.6).
func (c *conn) linger() {
	now := time.Now()
	c.permit.Idle(now)
	_ = c.closeWrite()
	c.setReadDeadline(now.Add(lingerTime))
	c.idle.Store(true)
	if !c.server.closing.Load() {
		_, _ = io.CopyN(io.Discard, c.socket, lingerBytes)
	}
}

func (c *conn) closeWrite() error {
	if s, ok := c.stream.(interface{ CloseWrite() error }); ok {
		return s.CloseWrite()
	}
	return nil
}
