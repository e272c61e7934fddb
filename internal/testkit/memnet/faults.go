package memnet

import (
	"math/rand/v2"
	"net/netip"
	"time"
)

const (
	// retransmitAfter is how long a sender waits before it resends lost bytes. The wait doubles
	// with each further loss. The value is Linux's minimum.
	retransmitAfter = 200 * time.Millisecond
	// redialAfter is the same for the first packets of a connection (RFC
	// 6298, section 2.1).
	redialAfter = time.Second
	// maxRetransmits bounds how often in a row the same bytes are lost.
	maxRetransmits = 6
)

// link is one direction between two hosts.
type link struct{ from, to netip.Addr }

// faults holds the faults that are not tied to one host.
type faults struct {
	cut, rejected   map[link]bool
	base, jitter    time.Duration
	loss, duplicate float64
}

// Cut blocks traffic between a and b in both directions, until Heal.
func (n *Network) Cut(a, b netip.Addr) {
	n.cut(link{a, b}, link{b, a})
}

// CutOneWay blocks traffic from one host to another, until Heal.
func (n *Network) CutOneWay(from, to netip.Addr) {
	n.cut(link{from, to})
}

// cut blocks traffic on the given one-way links, until Heal.
func (n *Network) cut(links ...link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range links {
		n.faults.cut[l] = true
	}
	n.reroute()
}

// Reject puts a firewall between a and b that answers instead of staying
// silent, until Heal: open streams are reset, new ones are refused, and
// packets are lost.
func (n *Network) Reject(a, b netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults.rejected[link{a, b}] = true
	n.faults.rejected[link{b, a}] = true
	for s := range n.streams {
		for _, f := range s.flows() {
			if n.faults.rejected[link{f.from, f.to}] {
				f.reset()
			}
		}
	}
	n.reroute()
}

// Heal undoes every Cut, CutOneWay and Reject.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.faults.cut)
	clear(n.faults.rejected)
	n.reroute()
}

// Delay sets the one-way latency of everything sent from now on: base plus a random duration of
// up to jitter.
func (n *Network) Delay(base, jitter time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults.base = base
	n.faults.jitter = jitter
}

// Loss sets the probability, from 0 to 1, that a packet is lost or that a write to a stream must
// be retransmitted.
func (n *Network) Loss(p float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults.loss = p
}

// Duplicate sets the probability, from 0 to 1, that a packet arrives twice.
func (n *Network) Duplicate(p float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults.duplicate = p
}

// blocked reports whether a cut link, a pause or a power-off blocks traffic from one host to another.
// The caller of this and the following methods holds n.mu.
func (n *Network) blocked(from, to netip.Addr) bool {
	return n.faults.cut[link{from, to}] || n.paused(from) || n.paused(to) || n.poweredOff(from) || n.poweredOff(to)
}

func (n *Network) poweredOff(addr netip.Addr) bool {
	h := n.hosts[addr]
	return h != nil && h.off
}

func (n *Network) paused(addr netip.Addr) bool {
	h := n.hosts[addr]
	return h != nil && h.paused
}

// delay returns the latency of one message between two hosts, including random jitter.
func (n *Network) delay(random *rand.Rand, from, to netip.Addr) time.Duration {
	d := n.faults.base
	if n.faults.jitter > 0 {
		d += time.Duration(random.Int64N(int64(n.faults.jitter) + 1))
	}
	for _, addr := range []netip.Addr{from, to} {
		if h := n.hosts[addr]; h != nil {
			d += h.slow
		}
	}
	return d
}

// retransmitDelay returns the random delay that loss adds to one message. first is the wait
// before the first retransmission.
func (n *Network) retransmitDelay(random *rand.Rand, first time.Duration) time.Duration {
	var late time.Duration
	for range maxRetransmits {
		if !chance(random, n.faults.loss) {
			break
		}
		late += first
		first *= 2
	}
	return late
}
