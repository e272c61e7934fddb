package remote

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"time"
)

// The transport of net/http passes each request through two goroutines of its connection. That costs a lone
// caller more than the node's work does. So checks use direct connections, which their sender writes and reads
// itself. Proxies, redirects and large requests are left to net/http.

// maxDirectBody fits into the send buffer of an idle connection. So writing it does not block, and no
// response can come before all of it has been written.
const maxDirectBody = 8 << 10

// directConn is an HTTP/1.1 connection. One goroutine at a time uses it.
type directConn struct {
	net.Conn
	tcp       *countingConn // beneath TLS
	in        *bufio.Reader
	out       *bufio.Writer
	idleSince time.Time

	// These parse what has arrived in the buffer of in, without consuming it.
	arrived bytes.Reader
	preview *bufio.Reader
}

func newDirectConn(conn net.Conn, tcp *countingConn) *directConn {
	c := &directConn{Conn: conn, tcp: tcp, in: bufio.NewReader(conn), out: bufio.NewWriter(conn)}
	c.preview = bufio.NewReader(&c.arrived)
	return c
}

// isUsable reports whether the server has neither closed an idle connection nor sent anything on it.
// A request on a closed one would fail after it was written, and so could not be repeated.
func (c *directConn) isUsable() bool {
	if !isReadable(c.tcp.Conn) {
		return true
	}
	// TLS has messages of its own, such as session tickets, and a read consumes those.
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond)) // if that fails, so does the read
	_, err := c.in.Peek(1)
	return errors.Is(err, os.ErrDeadlineExceeded) && !isReadable(c.tcp.Conn)
}

// discard closes c without the farewell of TLS, which could block.
func (c *directConn) discard() { _ = c.tcp.Close() }

// write sends request, and records in progress whether any of it has left.
func (c *directConn) write(request *http.Request, progress *writeTracker) error {
	progress.watchConn(c.tcp)
	if err := request.Write(c.out); err != nil {
		return err
	}
	return c.out.Flush()
}

// errNotArrived means that a whole response has not arrived yet.
var errNotArrived = errors.New("the response is incomplete")

// peek waits until the first bytes of a response arrive, or until leave. If they are the whole response, it
// returns that and its size. It consumes nothing, so that read can still be called.
func (c *directConn) peek(leave time.Time) (response *http.Response, body []byte, size int, err error) {
	if err := c.SetReadDeadline(leave); err != nil {
		return nil, nil, 0, err
	}
	if _, err := c.in.Peek(1); err != nil {
		return nil, nil, 0, err
	}
	arrived, _ := c.in.Peek(c.in.Buffered()) // buffered bytes cannot fail
	c.arrived.Reset(arrived)
	c.preview.Reset(&c.arrived)
	response, body, err = readResponse(c.preview)
	if err == nil && response.ContentLength < 0 && response.Close {
		err = errNotArrived // only the end of the connection ends this body
	}
	return response, body, len(arrived) - c.arrived.Len() - c.preview.Buffered(), err
}

// read waits for the response until ctx ends. Afterwards c is unusable if there is an error, or if response.Close is set.
func (c *directConn) read(ctx context.Context) (response *http.Response, body []byte, err error) {
	if err := c.SetReadDeadline(time.Time{}); err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, c.discard)
	response, body, err = readResponse(c.in)
	isClosed := !stop()
	if err != nil {
		return nil, nil, cmp.Or(context.Cause(ctx), err)
	}
	response.Close = response.Close || isClosed
	return response, body, nil
}

// readResponse reads the final response to a request, and its body.
func readResponse(in *bufio.Reader) (*http.Response, []byte, error) {
	for {
		response, err := http.ReadResponse(in, nil)
		if err != nil {
			return nil, nil, err
		}
		if response.StatusCode >= http.StatusOK {
			body, err := readBody(response)
			return response, body, err
		}
	}
}
