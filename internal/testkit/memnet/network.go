package memnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Network connects hosts. The zero value is not usable.
type Network struct {
	// mu guards everything on the network, down to the bytes in its streams.
	// It is never held while anything waits.
	mu      sync.Mutex
	seed    uint64
	random  map[route]*rand.Rand
	hosts   map[netip.Addr]*Host
	streams map[*stream]struct{}
	faults  faults
	// changed is closed and replaced whenever reachability changes.
	changed chan struct{}

	inFlight      []packet    // sorted by arrival time
	deliveryTimer *time.Timer // fires when the first packet in flight arrives
}

// New returns a network without hosts and without faults. Its random choices
// follow from seed.
func New(seed uint64) *Network {
	return &Network{
		seed:    seed,
		random:  make(map[route]*rand.Rand),
		hosts:   make(map[netip.Addr]*Host),
		streams: make(map[*stream]struct{}),
		faults:  faults{cut: make(map[link]bool), rejected: make(map[link]bool)},
		changed: make(chan struct{}),
	}
}

// Host returns the host at addr. It starts a new one if there is none, or if the last one has
// crashed.
func (n *Network) Host(addr netip.Addr) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[addr]
	if h == nil || h.crashed {
		wasOff := n.poweredOff(addr)
		h = newHost(n, addr)
		n.hosts[addr] = h
		if wasOff {
			n.reroute() // the new host resets the streams of the old one
		}
	}
	return h
}

// Connected reports whether bytes get from a to b and from b to a.
func (n *Network) Connected(a, b netip.Addr) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.blocked(a, b) && !n.blocked(b, a) && !n.faults.rejected[link{a, b}]
}

// Listening reports whether a listener accepts streams at addr.
func (n *Network) Listening(addr netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.listener(addr) != nil
}

func (n *Network) listener(addr netip.AddrPort) *listener {
	if h := n.hosts[addr.Addr()]; h != nil {
		return h.listeners[addr.Port()]
	}
	return nil
}

// reroute applies a change of reachability to all streams and pending dials. The caller holds
// n.mu.
func (n *Network) reroute() {
	now := time.Now()
	for s := range n.streams {
		for _, f := range s.flows() {
			f.reroute(now)
		}
	}
	close(n.changed)
	n.changed = make(chan struct{})
}
