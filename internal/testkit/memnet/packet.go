package memnet

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// packetQueue is how many packets can wait at a socket or for a paused host. Further packets are
// lost.
const packetQueue = 1024

// packet is a UDP datagram.
type packet struct {
	from, to netip.AddrPort
	bytes    []byte
	sent, at time.Time // when it leaves, and when it arrives
}

// send transmits a packet, which may be lost or duplicated. The caller of this and the following
// methods, except deliverDue, holds n.mu.
func (n *Network) send(p packet) {
	random := n.randomFor(route{forPackets, p.from.Addr(), p.to})
	if n.intercept(p) || chance(random, n.faults.loss) {
		return
	}
	n.transmit(random, p)
	if chance(random, n.faults.duplicate) {
		n.transmit(random, p)
	}
}

// intercept drops p if its link is cut, or queues it if either host is paused. It reports
// whether it did one of these.
func (n *Network) intercept(p packet) bool {
	if l := (link{p.from.Addr(), p.to.Addr()}); n.faults.cut[l] || n.faults.rejected[l] {
		return true
	}
	for _, addr := range []netip.Addr{p.from.Addr(), p.to.Addr()} {
		if n.paused(addr) {
			if h := n.hosts[addr]; len(h.held) < packetQueue {
				h.held = append(h.held, p)
			}
			return true
		}
	}
	return false
}

// transmit delivers a packet, or schedules its delivery if it is delayed.
func (n *Network) transmit(random *rand.Rand, p packet) {
	now := time.Now()
	p.sent = n.nextRunTime(p.from.Addr(), now)
	p.at = n.nextRunTime(p.to.Addr(), p.sent.Add(n.delay(random, p.from.Addr(), p.to.Addr())))
	if !p.at.After(now) {
		n.deliver(p, now)
		return
	}
	i, _ := slices.BinarySearchFunc(n.inFlight, p, func(a, b packet) int {
		if a.at.After(b.at) {
			return 1
		}
		return -1 // after packets with the same arrival time
	})
	n.inFlight = slices.Insert(n.inFlight, i, p)
	if i == 0 {
		n.setTimer(now)
	}
}

// setTimer sets the delivery timer for the first packet in flight.
func (n *Network) setTimer(now time.Time) {
	wait := n.inFlight[0].at.Sub(now)
	if n.deliveryTimer == nil {
		n.deliveryTimer = time.AfterFunc(wait, n.deliverDue)
		return
	}
	n.deliveryTimer.Reset(wait)
}

// deliverDue delivers the packets whose arrival time has passed. It locks n.mu.
func (n *Network) deliverDue() {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	due := 0
	for due < len(n.inFlight) && !n.inFlight[due].at.After(now) {
		if p := n.inFlight[due]; !n.intercept(p) {
			n.deliver(p, now)
		}
		due++
	}
	n.inFlight = slices.Delete(n.inFlight, 0, due)
	if len(n.inFlight) > 0 {
		n.setTimer(now)
	}
}

// deliver puts a packet into the queue of its socket, if there is one and it
// has room.
func (n *Network) deliver(p packet, now time.Time) {
	h := n.hosts[p.to.Addr()]
	if h == nil || h.sockets[p.to.Port()] == nil {
		return
	}
	received := &memberlist.Packet{Buf: slices.Clone(p.bytes), From: net.UDPAddrFromAddrPort(p.from), Timestamp: now}
	select {
	case h.sockets[p.to.Port()].packets <- received:
	default:
	}
}
