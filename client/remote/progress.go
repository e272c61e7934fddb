package remote

import (
	"crypto/tls"
	"net"
	"net/http/httptrace"
	"sync/atomic"
)

// writeTracker finds out whether any byte of a request was written.
type writeTracker struct {
	conn   atomic.Pointer[countingConn] // nil until the request has a connection
	before int64                        // what conn had written by then

	// direct is the direct connection that the request was written to, if any, and writeErr the result of that.
	direct   *directConn
	writeErr error
}

// reset is called before each connection that net/http uses for the request.
func (t *writeTracker) reset(string) { t.conn.Store(nil) }

func (t *writeTracker) watch(info httptrace.GotConnInfo) {
	conn := info.Conn
	for secure, ok := conn.(*tls.Conn); ok; secure, ok = conn.(*tls.Conn) {
		conn = secure.NetConn()
	}
	counting, ok := conn.(*countingConn)
	if !ok { // wrapped by a proxy dialler: assume that it is written to
		t.before = -1
		t.conn.Store(new(countingConn))
		return
	}
	t.watchConn(counting)
}

func (t *writeTracker) watchConn(conn *countingConn) {
	t.before = conn.written.Load()
	t.conn.Store(conn)
}

// wrote is called after the request has failed, when nothing writes to its connection any more.
func (t *writeTracker) wrote() bool {
	conn := t.conn.Load()
	return conn != nil && conn.written.Load() != t.before
}

// countingConn counts the bytes that were written, or are being written.
type countingConn struct {
	net.Conn
	written atomic.Int64
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.written.Add(int64(len(b)))
	n, err := c.Conn.Write(b)
	c.written.Add(int64(n - len(b)))
	return n, err
}
