package fastserve

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// badRequest refuses a request with two lengths, in the form of the errors of net/http.
const badRequest = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n" +
	"400 Bad Request: send Content-Length or Transfer-Encoding, not both"

// serveSlow has net/http answer the scanned request, and reports whether the connection stays open.
func (c *conn) serveSlow(s *scanner) bool {
	c.renewDeadlines(time.Now())
	if s.hasTwoLengths() {
		_, _ = io.WriteString(c.stream, badRequest)
		c.linger()
		return false
	}
	c.afterPost = s.request != nil && s.request.Method == http.MethodPost
	l := &loan{Conn: c.stream, owner: c, scanner: s}
	if c.tls != nil {
		c.lend(secureLoan{l})
	} else {
		c.lend(l)
	}
	c.renewAt = time.Time{} // net/http has set its own deadlines
	if !s.done() {
		c.linger()
		return false
	}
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
	answered bool // net/http has answered, and would read another request
}

func (l *loan) Read(p []byte) (int, error) {
	switch in := &l.owner.in; {
	case l.answered:
		return 0, io.EOF
	case !l.scanner.done():
		return l.scanner.next(p)
	case len(in.bytes()) == 0:
		return 0, in.readAhead() // net/http is watching for a disconnect
	}
	return 0, nil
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
		c.slot.Active(time.Now())
	case http.StateIdle:
		c.slot.Idle(time.Now())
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
