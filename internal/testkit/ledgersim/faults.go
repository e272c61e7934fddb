package ledgersim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
)

const maxHosts = 5

// faults lists what can happen to a running host.
var faults = []func(*host){
	(*host).stall, (*host).isolate, (*host).splitNetwork, (*host).breakConnection, (*host).breakStream, (*host).holdStream,
	(*host).crash, (*host).crashWithOthers, (*host).crashAll, (*host).addPeer, (*host).leave, (*host).evict,
	(*host).fillDisk, (*host).loseDisk, (*host).damageDisk, (*host).isolateCopies, (*host).closePartitions,
}

func (h *host) note(fault string) {
	h.w.count(fault)
	h.w.tracef("FAULT at %s: %s", h.Name, fault)
}

// soon schedules the end of a fault, before or after the cluster has reacted to it.
func (w *world) soon(end func()) {
	d := w.upTo(w.milliseconds(100, 700, 1100))
	w.quietAt = max(w.quietAt, w.now+d)
	w.after(d, nil, end)
}

func (h *host) stall() {
	h.note("stall")
	n := h.node
	n.stalled = true
	h.w.soon(func() {
		postponed := n.postponed
		n.postponed = nil
		n.stalled = false
		for _, do := range postponed {
			n.update(do)
		}
	})
}

func (h *host) moveTo(side int) {
	h.w.tracef("%s is on side %d", h.Name, side)
	h.side = side
	h.movedAt = h.w.now
	h.w.gossip()
}

func (h *host) isolate() {
	h.note("split")
	h.moveTo(int(h.ID))
	h.w.soon(func() { h.moveTo(0) })
}

func (h *host) splitNetwork() {
	h.isolate()
	other := pick(h.w, h.w.hosts)
	other.moveTo(h.side)
	h.w.soon(func() { other.moveTo(0) })
}

// isolateCopies cuts off each node that has a copy of some partition, so that the others open a gap.
func (h *host) isolateCopies() {
	p := h.w.rand.IntN(partitions)
	for _, other := range h.w.running() {
		if other.node.inspector.Holding(p).Copy.Role != ownership.None {
			other.isolate()
		}
	}
}

// anySession returns one of the host's sessions, or nil.
func (h *host) anySession() *session { return h.node.sessions[pick(h.w, h.w.running()).Name] }

// breakConnection loses messages in flight, again and again.
func (h *host) breakConnection() {
	const times = 8
	s := h.anySession()
	if s == nil {
		return
	}
	h.note("broken connection")
	for range times {
		h.w.after(h.w.upTo(300*time.Millisecond), nil, func() { s.brokeAt = h.w.now })
	}
}

func (h *host) breakStream() {
	n := h.node
	other := pick(h.w, h.w.running())
	n.update(func() {
		if n.inspector.BreakStream(other.ID) {
			h.note("broken stream")
		}
	})
}

// holdStream delays records and books, while heartbeats still pass.
func (h *host) holdStream() {
	if s := h.anySession(); s != nil {
		h.note("slow stream")
		s.heldUntil = h.w.now + h.w.upTo(time.Second)
		h.w.quietAt = max(h.w.quietAt, s.heldUntil)
	}
}

// closePartitions closes the host's partitions for a moment, again and again, while calls fail. A merge
// does that too, but seldom just when a call has to be rolled back.
func (h *host) closePartitions() {
	const times = 20
	h.note("closed partitions")
	h.holdStream()
	n := h.node
	for range times {
		n.within(time.Second, n.inspector.ClosePartitions)
	}
	h.w.quietAt = max(h.w.quietAt, h.w.now+time.Second)
}

func (h *host) crash() {
	h.note("crash")
	h.kill()
	h.w.soon(h.start)
}

func (h *host) crashWithOthers() {
	h.crash()
	if others := h.w.running(); len(others) > 0 {
		pick(h.w, others).crash()
	}
}

func (h *host) crashAll() {
	h.note("crash of all nodes")
	for _, other := range h.w.running() {
		other.crash()
	}
}

func (w *world) newName() string { return fmt.Sprintf("%c%d", 'q'+w.rand.IntN(10), len(w.hosts)+1) }

func (h *host) addPeer() {
	if w := h.w; len(w.disks()) < maxHosts {
		h.note("join")
		w.addHost(w.newName()).start()
	}
}

func (h *host) leave() {
	n := h.node
	if !slices.ContainsFunc(h.w.hosts, func(other *host) bool { return other != h && other.stays() }) {
		return
	}
	h.note("leave")
	n.toldToLeave = true
	n.update(func() { n.inspector.Post(ownership.Leave{}) })
	h.w.soon(func() { n.update(n.inspector.Resign) })
}

// stays reports whether the host is an active member that has no plans to go.
func (h *host) stays() bool {
	m := h.w.latest.Member(h.ID)
	active := m != nil && m.Status == ownership.Active
	staying := h.node != nil && !h.node.toldToLeave && h.node.authority.Departure() == ownership.Staying
	return active && staying && !h.Diskless() && !h.expendable
}

// hasStoredCopy reports whether the headers promise that the host's disk has all confirmed records of a partition.
func (h *host) hasStoredCopy(p int) bool {
	latest := h.w.latest
	current := func(c ownership.Copy) bool {
		span := ownership.Span{Chain: latest.Chain, Since: latest.Member(h.ID).Since}
		return c.Partition == p && c.Gap != ownership.AllLost && c.Span == span
	}
	keepsIt := h.stays() && !h.node.dismissed[p]
	return keepsIt && current(h.node.inspector.Holding(p).Copy) && slices.ContainsFunc(replication.ReadMemberRecord(h.disk.member).Copies, current)
}

// giveUp marks the host as expendable, provided that other members have every partition.
func (h *host) giveUp() (ok bool) {
	for p := range partitions {
		if !slices.ContainsFunc(h.w.hosts, func(other *host) bool { return other != h && other.hasStoredCopy(p) }) {
			return false
		}
	}
	h.expendable = true
	h.excuseEviction()
	return true
}

// evict cuts the host off, and has an operator evict it. It returns with its old books.
func (h *host) evict() {
	w := h.w
	h.moveTo(int(h.ID))
	wait := 400*time.Millisecond + w.upTo(500*time.Millisecond)
	w.quietAt = max(w.quietAt, w.now+wait)
	w.after(wait, nil, func() {
		if h.giveUp() {
			h.note("eviction")
			w.atAnyNode(func(n *node) { n.inspector.Post(ownership.Evict{Name: h.Name}) })
		}
		w.soon(func() { h.moveTo(0) })
	})
}

func (h *host) fillDisk() {
	h.note("full disk")
	h.disk.full = true
	h.w.soon(func() { h.disk.full = false })
}

// replace ends the member for good, and returns a new one with its name.
func (h *host) replace() *host {
	h.kill()
	h.lost = true
	h.refuses = true
	successor := h.w.addHost(h.Name)
	h.w.soon(successor.start)
	return successor
}

func (h *host) loseDisk() {
	// What a share has yet to deliver has no other copy.
	if h.node.share.Pending() == 0 && h.giveUp() {
		h.note("lost disk")
		h.replace()
	}
}

// damageDisk loses some entries. The node notices that, and joins as a new member with the rest.
func (h *host) damageDisk() {
	for p := range partitions {
		// A partition's very first records may be on no other disk. If they lost their version, nothing
		// would tell them from the last copy of confirmed ones, of which the ledger saves what it can.
		if h.node.ledger.Has(p) && !h.w.confirmed[p] {
			return
		}
	}
	if !h.giveUp() {
		return
	}
	h.note("damaged disk")
	salt := h.w.rand.Uint64() | 1
	maps.DeleteFunc(h.disk.entries, func(key ledger.Key, _ ledger.Value) bool {
		return (key.Subject.Hi+key.Subject.Lo+key.Tag+uint64(key.Algorithm))*salt>>62 == 0
	})
	rest := h.disk.clone()
	clear(rest.member)
	rest.damaged = true
	h.replace().disk = *rest
}
