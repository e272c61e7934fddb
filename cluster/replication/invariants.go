package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/invariants"
)

// These methods check the invariants that the comments of their types list. All need the driver's lock.

func (d *Driver) checkInvariantsLocked() {
	r := d.published.Load()
	invariants.Check(len(d.events) == 0, "Driver: the machine has handled every event")
	invariants.Check(r != nil && !d.stale, "Driver: the latest authority is published")
	invariants.Check(d.exactUntil.Load() == int64(r.ExactUntil()), "Driver: exactUntil is that of the published authority")

	d.holdings.checkInvariantsLocked(r)
	d.peers.checkInvariantsLocked()
	d.streams.checkInvariantsLocked()
}

func (hs *holdings) checkInvariantsLocked(r *routing) {
	invariants.Check(len(hs.backlog.queue) > 0 || hs.backlog.imported == 0, "holdings: an empty backlog imports nothing")
	for scope, t := range hs.scopes {
		hasTables := t != nil
		hasConfig := r.Config(ownership.Scope(scope)) != nil
		invariants.Check(hasTables == hasConfig, "holdings: a scope has tables exactly if it has a configuration")
		if hasTables {
			invariants.Check(r.owned[scope] == t.owned, "holdings: the routing refers to the current tables")
		}
	}
}

func (ps *peers) checkInvariantsLocked() {
	for id, l := range ps.byID {
		invariants.Check(l.process.ID == id, "peers: byID is keyed by the ID of the link's process")
	}
}

func (ss *streamSet) checkInvariantsLocked() {
	invariants.Check(len(ss.inTurn) == len(ss.outgoing), "streamSet: inTurn has each stream once")
	for id, s := range ss.outgoing {
		invariants.Check(s.to.ID == id, "streamSet: outgoing is keyed by the ID of the receiver")
	}
	for id, in := range ss.inboxes {
		invariants.Check(in.from.ID == id, "streamSet: inboxes is keyed by the ID of the sender")
	}
}

// checkInvariants checks one partition, which must have no backlog.
func (t *tables) checkInvariants(p int) {
	h := &t.partitions[p]
	if t.in[p] == inReplicas {
		invariants.Check(t.replicas != nil, "tables: a replica has a table")
	}
	if h.hasStray {
		invariants.Check(t.strays != nil, "tables: a stray has a table")
	}
	if h.hasStray || h.imported {
		invariants.Check(h.stray != nil, "tables: a stray has a header")
	}
}

func (s *stream) checkInvariants() {
	if len(s.queue) == 0 {
		invariants.Check(s.bytes == 0 && s.largest == 0, "stream: an empty queue has no bytes")
		return
	}

	first := s.queue[0]
	invariants.Check(first.state != acknowledged, "stream: the first message is not acknowledged")
	invariants.Check(first.number+uint64(len(s.queue)) == s.next, "stream: the numbers end just before next")

	// The queue for a peer that is down can have thousands of messages, which are too many to walk.
	if len(s.queue) > window {
		return
	}

	size := 0
	for i, m := range s.queue {
		invariants.Check(m.number == first.number+uint64(i), "stream: the numbers are consecutive")
		size += len(m.items)
	}
	invariants.Check(size == s.bytes, "stream: bytes is the size of the queued items")
}

func (in *inbox) checkInvariants() {
	for n := range in.early {
		invariants.Check(n > in.next && n-in.next < window, "inbox: an early message is within the window")
	}
}

func (c *confirmation) checkInvariants() {
	complete := c.missing <= 0
	invariants.Check(c.ended() == complete, "confirmation: it has ended exactly if no reply is missing")
}
