package memnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// stream is a connection: two conns with a flow in each direction.
type stream struct{ ends [2]*conn }

func (s *stream) flows() [2]*flow { return [2]*flow{s.ends[0].out, s.ends[1].out} }

// conn is one end of a stream: a net.Conn with CloseWrite.
type conn struct {
	stream        *stream
	host          *Host
	owner         *Transport // closes the conn on Shutdown; may be nil
	local, remote netip.AddrPort
	in, out       *flow
	closed        bool // guarded by the network's lock
	noLinger      bool // likewise
}

// connect creates a stream from a host to a listener. The caller holds n.mu.
func (n *Network) connect(from *Host, to *listener, owner *Transport) (near, far *conn) {
	sequences := n.randomFor(route{forStreams, from.addr, to.addr})
	there := newFlow(n, from.addr, to.host.addr, sequences.Uint64())
	back := newFlow(n, to.host.addr, from.addr, sequences.Uint64())
	there.back = back
	back.back = there
	s := &stream{}
	near = &conn{stream: s, host: from, owner: owner, local: netip.AddrPortFrom(from.addr, from.nextPort()), remote: to.addr, in: back, out: there}
	far = &conn{stream: s, host: to.host, owner: to.owner, local: near.remote, remote: near.local, in: there, out: back}
	s.ends = [2]*conn{near, far}
	n.streams[s] = struct{}{}
	return near, far
}

// Read returns the bytes that have arrived. It blocks while there are none.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.in.read(p)
	return n, c.opError("read", err)
}

// Write returns when all of p has been sent; it waits while the window is full.
func (c *conn) Write(p []byte) (int, error) {
	c.host.countSent()
	n, err := c.out.write(p)
	return n, c.opError("write", err)
}

// CloseWrite closes the sending direction. The peer reads io.EOF after the bytes already
// written.
func (c *conn) CloseWrite() error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.out.finish(io.EOF, syscall.EPIPE)
	return nil
}

// SetLinger with 0 makes Close discard the bytes that a blocked link holds back, as TCP does.
func (c *conn) SetLinger(seconds int) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.noLinger = seconds == 0
	return nil
}

// Close closes both directions. Bytes already written still arrive, except after SetLinger(0).
func (c *conn) Close() error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	if c.noLinger && c.out.held && c.out.writeErr == nil {
		c.out.dropInFlight()
	}
	c.closeWith(io.EOF)
	return nil
}

// closeWith closes both directions. The peer reads the error end after the last byte. The caller
// holds the network's lock.
func (c *conn) closeWith(closeWith error) {
	if c.closed {
		return
	}
	c.closed = true
	c.out.finish(closeWith, net.ErrClosed)
	c.in.closeRead()
	if c.stream.ends[0].closed && c.stream.ends[1].closed {
		delete(c.host.network.streams, c.stream)
	}
}

// SetDeadline sets both deadlines.
func (c *conn) SetDeadline(t time.Time) error { return c.setDeadline(t, &c.in.reader, &c.out.writer) }

// SetReadDeadline makes reads fail from t on. A zero t means no deadline.
func (c *conn) SetReadDeadline(t time.Time) error { return c.setDeadline(t, &c.in.reader) }

// SetWriteDeadline makes writes fail from t on. A zero t means no deadline.
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.out.writer) }

func (c *conn) setDeadline(t time.Time, sides ...*side) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	for _, s := range sides {
		s.deadline = t
		s.wake()
	}
	return nil
}

// LocalAddr returns this end's address.
func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr returns the other end's address.
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// opError wraps err in a *net.OpError, as a TCP connection does. It leaves nil and io.EOF
// unchanged.
func (c *conn) opError(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
