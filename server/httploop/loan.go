package httploop

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/socket"
	"github.com/murmurate/murmurate/internal/budget"
)

// These refuse a request whose end is in doubt, in the form of the errors of net/http.
const (
	badRequest = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n400 Bad Request: "
	twoLengths = badRequest + "send Content-Length or Transfer-Encoding, not both"
	oldChunked = badRequest + "HTTP/1.0 has no Transfer-Encoding: send Content-Length, or use HTTP/1.1"
)

// serveSlow has net/http answer the scanned request, and reports whether the connection stays open.
func (c *conn) serveSlow(s *scanner) bool {
	if c.in.err == nil {
		s.reserveLoan()
	}
	if errors.Is(c.in.err, budget.ErrFull) {
		return c.refuse(outOfMemory)
	}
	if refusal := s.checkFraming(); refusal != "" {
		return c.refuse(refusal)
	}
	c.renewDeadlines(time.Now())
	c.afterPost = s.request != nil && s.request.Method == http.MethodPost
	l := &loan{Conn: c.stream, owner: c, scanner: s}
	if c.tls != nil {
		c.lend(secureLoan{l})
	} else {
		c.lend(l)
	}
	c.renewAt = time.Time{} // net/http has set its own deadlines
	if !s.done() {
		c.dropRequest()
		c.linger()
		return false
	}
	c.memory.endRequest()
	return l.answered
}

// lend gives lent to net/http as a new connection, and waits until net/http is done with it.
func (c *conn) lend(lent net.Conn) {
	select {
	case c.server.loans.conns <- lent:
		<-c.resume
	case <-c.server.loans.closed:
	}
}

// loan is a connection as net/http sees it: one request, and then the end of the stream.
type loan struct {
	net.Conn
	owner    *conn
	scanner  *scanner
	answered bool        // net/http has answered, and would read another request
	received atomic.Bool // the whole request has been read
	read     int         // bytes since the last progress
}

func (l *loan) Read(p []byte) (int, error) {
	switch in := &l.owner.in; {
	case l.answered:
		return 0, io.EOF
	case !l.scanner.done():
		return l.readRequest(p)
	case len(in.bytes()) == 0:
		return 0, in.readAhead() // net/http is watching for a disconnect
	}
	return 0, nil
}

// readRequest passes on the next bytes of the request. Until the last, it can be evicted.
func (l *loan) readRequest(p []byte) (int, error) {
	m := &l.owner.memory
	n, err := l.scanner.next(p)
	l.read += n
	if l.read >= budget.ProgressBytes {
		l.read = 0
		m.request.Progress()
		m.connection.Served(time.Now())
	}
	if l.scanner.done() {
		if !m.request.Run() {
			return 0, budget.ErrFull
		}
		l.received.Store(true)
	}
	return n, err
}

// Write counts p, and lets the request be evicted, for as long as the client does not read.
func (l *loan) Write(p []byte) (int, error) {
	m := &l.owner.memory
	m.request.Grow(len(p))
	m.request.Await()
	n, err := l.Conn.Write(p)
	m.request.Grow(-len(p))
	if l.received.Load() {
		m.request.Run()
		m.connection.Served(time.Now())
	}
	return n, err
}

// Close leaves the connection to its owner.
func (*loan) Close() error { return nil }

// CloseWrite is how net/http ends a connection whose client may still be sending.
func (l *loan) CloseWrite() error { return l.owner.closeWrite() }

// secureLoan is a loan of a TLS connection.
type secureLoan struct{ *loan }

// ConnectionState is where net/http gets Request.TLS.
func (l secureLoan) ConnectionState() tls.ConnectionState { return *l.owner.tls }

// ownedSocket leads from a *tls.Conn to its owner. net/http serves HTTP/2 only on that type.
type ownedSocket struct {
	net.Conn
	owner *conn
}

// Write notes that an HTTP/2 connection is in use. A busy one never becomes idle.
func (s ownedSocket) Write(p []byte) (int, error) {
	if s.owner.http2 {
		s.owner.memory.connection.Served(time.Now())
	}
	return s.Conn.Write(p)
}

// lentConnContext is the ConnContext hook of net/http. An eviction ends the context.
func lentConnContext(ctx context.Context, lent net.Conn) context.Context {
	switch lent := lent.(type) {
	case *tls.Conn:
		owner := lent.NetConn().(ownedSocket).owner
		return budget.WithSocket(socket.WithConn(owner.memory.ctx, owner.socket), lent.NetConn())
	case secureLoan:
		return lentConnContext(ctx, lent.loan)
	case *loan:
		return socket.WithConn(lent.owner.memory.ctx, lent.owner.socket)
	}
	return ctx
}

// lentConnState is the ConnState hook of net/http.
func lentConnState(lent net.Conn, state http.ConnState) {
	switch lent := lent.(type) {
	case *tls.Conn:
		lent.NetConn().(ownedSocket).owner.setLentState(state)
	case secureLoan:
		lentConnState(lent.loan, state)
	case *loan:
		if state == http.StateIdle {
			lent.answered = true
		}
		lent.owner.setLentState(state)
	}
}

func (c *conn) setLentState(state http.ConnState) {
	switch state {
	case http.StateActive:
		c.permit.Active(time.Now())
	case http.StateIdle:
		c.permit.Idle(time.Now())
	case http.StateClosed, http.StateHijacked:
		c.resume <- struct{}{}
	case http.StateNew:
	}
}

// loanListener is where net/http accepts lent connections.
type loanListener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *loanListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *loanListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *loanListener) Addr() net.Addr { return l.addr }
