package memnet

import (
	"net"
	"net/netip"
	"syscall"
)

// backlog is how many streams may wait to be accepted at one address.
const backlog = 128

// listener accepts the streams that are opened to one address.
type listener struct {
	host     *Host
	addr     netip.AddrPort
	owner    *Transport // nil unless ListenGossip created it
	incoming chan net.Conn
	down     chan struct{} // closed by closeLocked
	closed   bool          // guarded by the network's lock
}

// Listen accepts streams on a port. The error is syscall.EADDRINUSE if the port is in use, and
// net.ErrClosed if the host has crashed.
func (h *Host) Listen(port uint16) (net.Listener, error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if err := h.checkPort(port); err != nil {
		return nil, err
	}
	return h.listen(port, nil), nil
}

// listen creates a listener on a free port. The caller holds the network's lock.
func (h *Host) listen(port uint16, owner *Transport) *listener {
	l := &listener{
		host:     h,
		addr:     netip.AddrPortFrom(h.addr, port),
		owner:    owner,
		incoming: make(chan net.Conn, backlog),
		down:     make(chan struct{}),
	}
	h.listeners[port] = l
	return l
}

// Accept waits for the next stream. Its error, after Close, is net.ErrClosed.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.down:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
}

// Close frees the address. Streams that wait to be accepted are reset.
func (l *listener) Close() error {
	l.host.network.mu.Lock()
	defer l.host.network.mu.Unlock()
	if l.closed {
		return &net.OpError{Op: "close", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	l.closeLocked()
	return nil
}

// closeLocked closes l if it is open. The caller holds the network's lock.
func (l *listener) closeLocked() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.host.listeners, l.addr.Port())
	close(l.down)
	for {
		select {
		case c := <-l.incoming:
			c.(*conn).closeWith(syscall.ECONNRESET)
		default:
			return
		}
	}
}

// Addr returns the listening address.
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
