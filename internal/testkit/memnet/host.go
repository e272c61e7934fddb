package memnet

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// firstEphemeral is the lowest local port of a dialed stream.
const firstEphemeral = 32768

// Host is a machine on a Network, from power-on until it crashes. It is safe for concurrent use.
type Host struct {
	network *Network
	addr    netip.Addr
	down    chan struct{} // closed by Crash

	// The network's lock guards the fields below.
	crashed, paused bool
	off             bool // crashed, and nothing answers at its address
	slow            time.Duration
	schedule        schedule
	sent            int64 // see Sent
	lastPort        uint16
	listeners       map[uint16]*listener
	sockets         map[uint16]*Transport
	held            []packet // packets to and from this host, while it is paused
}

func newHost(n *Network, addr netip.Addr) *Host {
	return &Host{
		network:   n,
		addr:      addr,
		down:      make(chan struct{}),
		lastPort:  firstEphemeral - 1,
		listeners: make(map[uint16]*listener),
		sockets:   make(map[uint16]*Transport),
	}
}

// Addr returns the host's address.
func (h *Host) Addr() netip.Addr { return h.addr }

// Sent returns how many messages the host has sent, whether or not they
// arrived: packets, writes to streams, and attempts to open one.
func (h *Host) Sent() int64 {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	return h.sent
}

// countSent records a write to a stream, or an attempt to open one.
func (h *Host) countSent() {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if !h.crashed {
		h.sent++
	}
}

// Slow adds extra latency to everything that the host sends or receives. An extra of 0 removes
// it.
func (h *Host) Slow(extra time.Duration) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.slow = extra
}

// Pause holds back all traffic to and from the host until Resume. Streams behave as if the link
// were cut, and up to packetQueue packets are queued. The host's programs keep running.
func (h *Host) Pause() {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.paused = true
	h.network.reroute()
}

// Resume undoes Pause.
func (h *Host) Resume() {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.paused = false
	held := h.held
	h.held = nil
	h.network.reroute()
	for _, p := range held {
		h.network.send(p)
	}
}

// Crash ends the host's programs as kill -9 does. What they have sent still arrives, then their
// streams are closed, or reset if they have unread data, and they can send nothing more. Dials to the address are refused until
// [Network.Host] starts a new host there.
func (h *Host) Crash() { h.crash(false) }

// PowerOff ends the host silently: its streams stay open at the other end, and dials to the
// address wait. When [Network.Host] starts a new host there, the old streams are reset.
func (h *Host) PowerOff() { h.crash(true) }

// crash implements Crash or, if off is set, PowerOff.
func (h *Host) crash(off bool) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.crashed {
		return
	}
	paused := h.paused
	h.crashed = true
	h.paused = false
	h.held = nil
	h.off = off
	if off {
		n.reroute() // holds back the resets below
	}
	h.dropUnsent(time.Now())
	close(h.down)
	for _, l := range h.listeners {
		l.closeLocked()
	}
	clear(h.sockets)
	for s := range n.streams {
		for _, c := range s.ends {
			if c.host != h {
				continue
			}
			if paused || off { // nothing that is still on its way arrives
				c.out.dropInFlight()
			}
			if off || paused || c.in.unread > 0 {
				c.closeWith(syscall.ECONNRESET)
			} else {
				c.closeWith(io.EOF)
			}
		}
	}
	n.reroute()
}

// nextPort returns the next ephemeral port. The caller holds the network's lock.
func (h *Host) nextPort() uint16 {
	h.lastPort = max(h.lastPort+1, firstEphemeral)
	return h.lastPort
}

// checkPort returns an error if the host cannot listen on port. The caller holds the network's
// lock.
func (h *Host) checkPort(port uint16) error {
	switch {
	case h.crashed:
		return net.ErrClosed
	case h.listeners[port] != nil:
		return fmt.Errorf("listen on %s: %w", netip.AddrPortFrom(h.addr, port), syscall.EADDRINUSE)
	}
	return nil
}
