package memnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// DialContext opens a stream to addr, which is an IP address and a port. It waits while either
// direction is cut. It is refused if nothing listens there or a firewall rejects it. A failure
// to connect is a *net.OpError.
func (h *Host) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if network != "tcp" {
		return nil, net.UnknownNetworkError(network)
	}
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("dial %s: want an IP address and a port: %w", addr, err)
	}
	c, err := h.dial(ctx, to, nil)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// dial implements DialContext. If owner is not nil, its Shutdown closes the stream.
func (h *Host) dial(ctx context.Context, to netip.AddrPort, owner *Transport) (*conn, error) {
	h.countSent()
	d := pendingDial{from: h, to: to, owner: owner}
	for {
		c, wait, err := d.try()
		if err == nil && c == nil {
			err = wait.sleep(ctx, h.down)
		}
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
		}
		if c != nil {
			return c, nil
		}
	}
}

// pendingDial is a stream that is being opened.
type pendingDial struct {
	from  *Host
	to    netip.AddrPort
	owner *Transport
	// answered is when the handshake completes. It is zero until the handshake starts.
	answered time.Time
}

// dialWait is what a dial waits for before it tries again.
type dialWait struct {
	until   time.Time // zero means no timeout
	changed <-chan struct{}
}

// try opens the stream, or returns what to wait for.
func (d *pendingDial) try() (*conn, dialWait, error) {
	n := d.from.network
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	there := link{d.from.addr, d.to.Addr()}
	back := link{d.to.Addr(), d.from.addr}
	switch {
	case d.from.crashed:
		return nil, dialWait{}, net.ErrClosed
	case n.blocked(there.from, there.to) || n.blocked(back.from, back.to):
		d.answered = time.Time{}
		return nil, dialWait{changed: n.changed}, nil
	case d.answered.IsZero():
		random := n.randomFor(route{forDials, d.from.addr, d.to})
		request := n.delay(random, there.from, there.to) + n.retransmitDelay(random, redialAfter)
		reply := n.delay(random, back.from, back.to) + n.retransmitDelay(random, redialAfter)
		d.answered = n.nextRunTime(d.from.addr, now).Add(request + reply)
	}
	if d.answered.After(now) {
		return nil, dialWait{until: d.answered, changed: n.changed}, nil
	}
	l := n.listener(d.to)
	if l == nil || n.faults.rejected[there] {
		return nil, dialWait{}, syscall.ECONNREFUSED
	}
	if len(l.incoming) == cap(l.incoming) {
		d.answered = now.Add(redialAfter)
		return nil, dialWait{until: d.answered, changed: n.changed}, nil
	}
	near, far := n.connect(d.from, l, d.owner)
	l.incoming <- far
	return near, dialWait{}, nil
}

// sleep waits until it is time to try again. It returns an error if ctx ends or down is closed.
func (p dialWait) sleep(ctx context.Context, down <-chan struct{}) error {
	var due <-chan time.Time
	if !p.until.IsZero() {
		timer := time.NewTimer(time.Until(p.until))
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-due:
		return nil
	case <-p.changed:
		return nil
	case <-down:
		return net.ErrClosed
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return os.ErrDeadlineExceeded
		}
		return ctx.Err()
	}
}
