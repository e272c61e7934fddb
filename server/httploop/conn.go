package httploop

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/budget"
)

const (
	// maxBody bounds a body on the fast path. From 256 KiB on, net/http closes the connection
	// if the handler has not read the body.
	maxBody = 256<<10 - 1
	// maxUnsent is how many bytes of pipelined responses may wait for the next response.
	maxUnsent = 32 << 10
	// deadlineSlack is the fraction by which the idle and write timeouts may fall short,
	// because their deadlines are not renewed for every request.
	deadlineSlack = 64
	// minRequest is how many bytes end the idle time, as in net/http. Fewer may be line breaks
	// that a client sent after a body.
	minRequest = 4
)

// longAgo is a deadline that interrupts a read.
var longAgo = time.Unix(1, 0)

// conn is a client's connection. One goroutine serves it.
type conn struct {
	server *Server
	socket net.Conn
	stream net.Conn // socket, or TLS on top of it
	tls    *tls.ConnectionState
	http2  bool
	permit *budget.ConnPermit
	memory memory
	idle   atomic.Bool // waiting for another request; whoever clears it decides what follows

	in       input
	request  request
	response response
	ctx      watchContext
	resume   chan struct{} // signals that net/http is done with the connection

	renewAt   time.Time // when to renew the idle and write deadlines; zero if others are set
	afterPost bool      // the last request was a POST
}

func (c *conn) serve() {
	defer func() { _ = c.stream.Close() }()
	c.resume = make(chan struct{}, 1)
	if c.server.opts.TLS != nil && !c.handshake() {
		c.lend(c.stream)
		return
	}
	ctx, cancel := context.WithCancel(context.WithValue(c.server.ctx, http.LocalAddrContextKey, c.socket.LocalAddr()))
	defer cancel()
	c.ctx.Context = ctx
	c.ctx.cancel = cancel
	c.ctx.conn = c
	c.request.init(&c.ctx, c.socket.RemoteAddr().String(), c.tls)
	c.in.from = c.stream
	c.in.memory = &c.memory

	defer c.flush()
	defer c.recoverPanic()
	start := time.Now()
	deadline := start.Add(c.server.opts.HTTP.ReadHeaderTimeout)
	c.setReadDeadline(deadline)
	if c.in.fillTo(1) != nil {
		return
	}
	if now := time.Now(); now.After(deadline) {
		start = now // this process was late, so the socket has restarted the deadline
	}
	for c.serveRequest(start) && c.awaitRequest() {
		start = time.Now()
		c.memory.connection.Served(start)
	}
}

// handshake starts TLS, and reports whether HTTP/1 follows. If not, net/http serves HTTP/2 or
// reports the error, which the TLS connection remembers.
func (c *conn) handshake() bool {
	secure := tls.Server(ownedSocket{c.socket, c}, c.server.opts.TLS)
	c.stream = secure
	_ = secure.SetDeadline(time.Now().Add(c.server.opts.HTTP.ReadHeaderTimeout))
	if secure.HandshakeContext(c.server.ctx) != nil {
		return false
	}
	c.tls = new(secure.ConnectionState())
	c.http2 = c.tls.NegotiatedProtocol == "h2"
	if c.http2 {
		c.memory.connection.Grow(http2Bytes)
	}
	return !c.http2
}

// recoverPanic keeps a handler's panic from ending the process. The connection closes.
func (c *conn) recoverPanic() {
	if v := recover(); v != nil && v != http.ErrAbortHandler { //nolint:errorlint // as net/http compares it
		c.server.opts.HTTP.ErrorLog.Printf("http: panic serving %v: %v\n%s", c.socket.RemoteAddr(), v, debug.Stack())
	}
}

// serveRequest answers the request that began to arrive at start, and reports whether the
// connection stays open.
func (c *conn) serveRequest(start time.Time) bool {
	var scanned *scanner
	head := c.bufferedHead()
	if head == nil {
		scanned = c.scanHead(start)
		head = c.bufferedHead()
	}
	r := &c.request
	headSize := len(head)
	hot := head != nil && r.parse(head) && r.ContentLength <= maxBody
	chunked := r.ContentLength < 0
	size := headSize + int(r.ContentLength)
	c.memory.keepHead(&r.head)
	pending := chunked || len(c.in.bytes()) < size
	hot = hot && c.server.opts.Hot(r.URL.Path, pending)
	if admit := c.server.opts.Admit; hot && admit != nil && pending && (chunked || r.ContentLength > budget.Small) {
		hot = admit(&r.Request)
	}
	if hot {
		c.permit.Active(start)
	}
	if hot && !chunked && c.awaitBody(size, start) {
		return c.serveFast(c.in.bytes()[headSize:size], size)
	}
	if scanned == nil {
		scanned = c.scanHead(start)
	}
	if hot && chunked {
		c.setReadDeadline(start.Add(c.server.opts.HTTP.ReadTimeout))
		if body, ok := scanned.decodeBody(); ok {
			return c.serveFast(body, len(scanned.scanned()))
		}
	}
	return c.serveSlow(scanned)
}

// bufferedHead returns the next request up to its first empty line, or nil if that is not
// buffered or too far away.
func (c *conn) bufferedHead() []byte {
	const end = "\r\n\r\n"
	b := c.in.bytes()
	i := bytes.Index(b[:min(len(b), c.server.opts.HTTP.MaxHeaderBytes)], []byte(end))
	if i < 0 {
		return nil
	}
	return b[:i+len(end)]
}

// awaitBody reads until size bytes are buffered, and reports whether they came.
func (c *conn) awaitBody(size int, start time.Time) bool {
	if len(c.in.bytes()) >= size {
		return true
	}
	c.flush()
	c.setReadDeadline(start.Add(c.server.opts.HTTP.ReadTimeout))
	return c.in.fillTo(size) == nil
}

// serveFast calls the handler for the parsed request, which is the first size bytes of the input.
func (c *conn) serveFast(body []byte, size int) bool {
	counted := c.in.borrowed != nil || c.memory.parsed > 0
	if counted && !c.memory.request.Run() {
		return c.refuse(outOfMemory)
	}
	r := &c.request
	w := &c.response
	r.setBody(body)
	c.afterPost = r.Method == http.MethodPost
	w.begin(&r.Request)
	c.callHandler()
	r.body.Reset(nil) // or an idle connection would keep the buffer alive
	c.in.discard(size)
	if counted {
		c.memory.endRequest()
	}
	keepOpen := w.finish(time.Now(), c.server.closing.Load())
	if pace := c.server.opts.Pace; keepOpen && pace != nil && isInvalidRequest(w.status) {
		keepOpen = c.flush()
		pace(c.server.ctx)
	}
	return keepOpen
}

// isInvalidRequest reports whether status is a client error other than a denial.
func isInvalidRequest(status int) bool {
	return status/100 == 4 && status != http.StatusTooManyRequests && status != http.StatusForbidden
}

func (c *conn) callHandler() {
	c.ctx.begin()
	defer c.ctx.end()
	c.server.opts.HTTP.Handler.ServeHTTP(&c.response, &c.request.Request)
}

// awaitRequest waits until the next request begins, and reports whether it has.
func (c *conn) awaitRequest() bool {
	if len(c.in.bytes()) < minRequest {
		if c.response.unsent() <= budget.Small { // the budget counts a longer one only while it is written
			c.server.lockstep.Yield()
		}
		if !c.flush() {
			return false
		}
		now := time.Now()
		c.renewDeadlines(now)
		c.permit.Idle(now)
		c.memory.connection.Served(now)
		c.idle.Store(true)
		if c.server.closing.Load() || c.in.fillTo(minRequest) != nil || !c.idle.Swap(false) {
			return false
		}
		c.server.lockstep.Yield()
	} else if c.response.unsent() >= maxUnsent && !c.flush() {
		return false
	}
	if b := c.in.bytes(); c.afterPost && (b[0] == '\r' || b[0] == '\n') {
		c.in.discard(minRequest - len(bytes.TrimLeft(b[:minRequest], "\r\n")))
	}
	return true
}

// closeIfIdle makes an idle connection close itself. It is safe for concurrent use.
func (c *conn) closeIfIdle() {
	if c.idle.Swap(false) {
		_ = c.socket.SetReadDeadline(longAgo)
	}
}

// flush sends the finished responses, and reports whether the connection is still usable.
func (c *conn) flush() bool {
	if c.response.unsent() == 0 {
		return true
	}
	c.renewDeadlines(c.response.finished)
	if out := c.response.out; out.complete > budget.Small {
		size := cap(out.wire) + cap(out.body)
		c.memory.request.Grow(size) // the request has been charged, so its response is sent in any case
		defer c.memory.request.Grow(-size)
	}
	if c.response.sendTo(c.stream) != nil {
		_ = c.socket.Close()
		return false
	}
	return true
}

// renewDeadlines sets the idle and write timeouts, unless that was done recently.
func (c *conn) renewDeadlines(now time.Time) {
	if now.Before(c.renewAt) {
		return
	}
	h := c.server.opts.HTTP
	_ = c.socket.SetReadDeadline(now.Add(h.IdleTimeout))
	_ = c.socket.SetWriteDeadline(now.Add(h.WriteTimeout))
	c.renewAt = now.Add(min(h.IdleTimeout, h.WriteTimeout) / deadlineSlack)
}

// setReadDeadline replaces the idle timeout until the next renewDeadlines.
func (c *conn) setReadDeadline(t time.Time) {
	_ = c.socket.SetReadDeadline(t)
	c.renewAt = time.Time{}
}
