package remote

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

// The transport of net/http passes each request through two goroutines of its connection. That costs a lone
// caller more than the node's work does. So checks use direct connections, which their sender writes and reads
// itself. Proxies, redirects and large requests are left to net/http.

// maxDirectBody fits into the send buffer of an idle connection. So writing it does not block, and no
// response can come before all of it has been written.
const maxDirectBody = 8 << 10

// directConns holds the idle direct connections of one endpoint. It is safe for concurrent use.
type directConns struct {
	address string
	dial    dialFunc
	tls     *tls.Config // nil: plain text

	mu     sync.Mutex
	idle   []*directConn // the most recently used last
	expiry *time.Timer   // runs while there are idle connections
	closed bool
}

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

// newDirectConns returns the connections to the server at base. config may be nil.
func newDirectConns(base *url.URL, config *tls.Config, dial dialFunc) *directConns {
	port := "80"
	var secure *tls.Config
	if base.Scheme == "https" {
		port = "443"
		secure = cmp.Or(config.Clone(), new(tls.Config))
		secure.ServerName = cmp.Or(secure.ServerName, base.Hostname())
	}
	return &directConns{address: net.JoinHostPort(base.Hostname(), cmp.Or(base.Port(), port)), dial: dial, tls: secure}
}

// connect opens a new connection.
func (d *directConns) connect(ctx context.Context) (*directConn, error) {
	conn, err := d.dial(ctx, "tcp", d.address)
	if err != nil {
		return nil, err
	}
	c := &directConn{Conn: conn, tcp: conn.(*countingConn)}
	if d.tls != nil {
		secure := tls.Client(conn, d.tls)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close() // nothing was sent
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		c.Conn = secure
	}
	c.in = bufio.NewReader(c.Conn)
	c.out = bufio.NewWriter(c.Conn)
	c.preview = bufio.NewReader(&c.arrived)
	return c, nil
}

// take returns an idle connection that the server has not closed, or nil.
func (d *directConns) take() *directConn {
	for {
		d.mu.Lock()
		last := len(d.idle) - 1
		if last < 0 {
			d.mu.Unlock()
			return nil
		}
		c := d.idle[last]
		d.idle = slices.Delete(d.idle, last, last+1)
		d.mu.Unlock()

		// A request on a closed connection would fail after it was written, and so could not be repeated.
		if !isReadable(c.tcp.Conn) {
			return c
		}
		c.discard()
	}
}

// put keeps c, which has just read all of response, for the next request.
func (d *directConns) put(c *directConn, response *http.Response) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || response.Close || c.in.Buffered() > 0 {
		c.discard()
		return
	}
	c.idleSince = time.Now()
	d.idle = append(d.idle, c)
	if d.expiry == nil {
		d.expiry = time.AfterFunc(idleTimeout, d.closeExpired)
	}
}

// closeExpired closes the connections that have been idle for idleTimeout.
func (d *directConns) closeExpired() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expiry = nil
	for len(d.idle) > 0 {
		if left := idleTimeout - time.Since(d.idle[0].idleSince); left > 0 {
			d.expiry = time.AfterFunc(left, d.closeExpired)
			return
		}
		d.idle[0].discard()
		d.idle = slices.Delete(d.idle, 0, 1)
	}
}

// close closes the idle connections, and those that become idle later.
func (d *directConns) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	if d.expiry != nil {
		d.expiry.Stop()
	}
	for _, c := range d.idle {
		c.discard()
	}
	d.idle = nil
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
