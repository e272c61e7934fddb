package ownership

import (
	"cmp"
	"slices"
)

// If all members without a disk yielded to a single one with a disk, that one would have the only copy of
// each ordinary counter. So one of them stays as its mirror: the standby of all its partitions.
//
// Quotas must not depend on the mirror, so it is a guest. A guest is listed as a Leaving voter, gets a lease
// and sends reports, but no quorum includes it, it has no escrow, and it is sent no durable count.
// Its copies therefore never take over. When an owner is lost, they become strays and fill the gap.

// GuestFlags is what a node says about guests. Release 0.7 sends none.
type GuestFlags uint8

// The flags of Health.Guests.
const (
	KnowsGuests  GuestFlags = 1 << iota // it leaves guests out of its quorums
	OffersMirror                        // it has no disk, and was not told to stop
	WantsMirror                         // no node is to stay as the second holder of its counters
	AwaitsMirror                        // it wants a mirror, and a client is likely to come soon
	HasSideGroup                        // it has counters in a provisional group
)

func (h *Health) says(f GuestFlags) bool { return h != nil && h.Guests&f != 0 }

// mirroring is a node's search for a mirror.
type mirroring struct {
	// wantedAt is when the node last began to want one.
	wantedAt Time
	// yieldedUntil is when a node that has stopped being a client must have been heard as a candidate.
	yieldedUntil Time
	// released is set by ReleaseMirror.
	released bool
}

// inQuorum reports whether m's vote counts.
func (m *Member) inQuorum() bool { return m.votes() && !m.Guest }

func (m *Member) isMirror() bool { return m.Mirror }

// Mirror returns the mirror, or nil.
func (c *Config) Mirror() *Member {
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Mirror }); i >= 0 {
		return &c.Members[i]
	}
	return nil
}

// IsGuest reports whether c lists a member as a guest, in any status.
func (c *Config) IsGuest(id ID) bool {
	m := c.Member(id)
	return m != nil && m.Guest
}

// replicasFor returns those of a partition's replicas that get the writes of a class.
func (c *Config) replicasFor(class Class, replicas []ID) (list []ID) {
	if class != Durable || !slices.ContainsFunc(replicas, c.IsGuest) {
		return replicas
	}
	for _, id := range replicas {
		if !c.IsGuest(id) {
			list = append(list, id)
		}
	}
	return list
}

// soleDisk returns the member that c assigns all partitions to, if there is one and it has a disk.
func (c *Config) soleDisk() *Member {
	if c.count(c.assignable) != 1 {
		return nil
	}
	i := slices.IndexFunc(c.Members, func(m Member) bool { return c.assignable(&m) })
	if c.Members[i].Diskless() {
		return nil
	}
	return &c.Members[i]
}

// lastHealth returns what a node has said last, even if it is unreachable now. It is nil if it has said nothing.
func (g *group) lastHealth(id ID) *Health {
	if id == g.self.ID {
		return g.health
	}
	if p := g.peer(id); p != nil {
		return p.beat.Health
	}
	return nil
}

// anyPeerSays reports whether a peer says f. That peer need not have heard this node yet, because a
// newcomer would otherwise yield on the first heartbeat that it gets.
func (g *group) anyPeerSays(f GuestFlags) bool {
	return slices.ContainsFunc(g.peers, func(p *peer) bool { return p.beat.Health.says(f) && g.hears(p) })
}

// allowsGuests reports whether c may gain guests. A voter of release 0.7 would count their votes.
func (g *group) allowsGuests(c *Config) bool {
	mayCountGuests := func(m *Member) bool { return m.inQuorum() && !g.lastHealth(m.ID).says(KnowsGuests) }
	return g.needsDisks() && c.soleDisk() != nil && c.count(mayCountGuests) == 0
}

// guestFlags returns Health.Guests.
func (g *group) guestFlags() GuestFlags {
	if g.scope != Primary || g.unreplicated || g.noGuests {
		return 0
	}
	flags := KnowsGuests
	if !g.hasDisk && !g.leaving {
		flags |= OffersMirror
	}
	if g.provisional != nil {
		flags |= HasSideGroup
	}
	if !g.lacksMirror() {
		return flags
	}

	if !g.health.says(WantsMirror) {
		g.wantedAt = g.now
	}
	flags |= WantsMirror
	mayCome := g.members.HasYielded || !g.passed(g.yieldedUntil)
	if mayCome && !g.passed(g.wantedAt+g.timing.DeadAfter) {
		flags |= AwaitsMirror
	}
	return flags
}

// lacksMirror reports whether this node is to hold all counters of its group, and no other is to stay beside it.
func (g *group) lacksMirror() bool {
	if side := g.provisional; side != nil {
		return side.joined() && side.config.count(side.config.assignable) == 1
	}
	if !g.hasDisk || g.released || !g.joined() || !g.allowsGuests(g.config) || g.config.soleDisk().ID != g.self.ID {
		return false
	}
	mirror := g.config.Mirror()
	return mirror == nil || !g.lastHealth(mirror.ID).says(OffersMirror)
}

// WantsMirror reports whether the driver should invite a node that has yielded to become a member again.
func (m *Machine) WantsMirror() bool { return m.primary.health.says(WantsMirror) }

// noteYielded is called with the next value of Peers.HasYielded. An invited client is no client any more
// before it is a candidate.
func (m *Machine) noteYielded(hasYielded bool) {
	if m.members.HasYielded && !hasYielded {
		m.yieldedUntil = m.now + m.timing.DeadAfter/2
	}
}

// mayBecomeMirror reports whether this node should stay until a peer has chosen its mirror.
func (g *group) mayBecomeMirror() bool {
	return g.health.says(OffersMirror) && g.anyPeerSays(WantsMirror)
}

// reviewGuests says which members of next are guests, and which of them is the mirror.
func (g *group) reviewGuests(next *Config, o opinions) {
	countsGuests := func(m *Member) bool {
		h := g.lastHealth(m.ID)
		return m.votes() && h != nil && !h.says(KnowsGuests)
	}
	mustEnd := !g.needsDisks() || next.count(countsGuests) > 0
	allowed := g.allowsGuests(next)

	for i := range next.Members {
		m := &next.Members[i]
		isNew := m.votes() && m.Since == next.Epoch
		switch {
		case !m.votes():
			m.Mirror = false
		case isNew:
			m.Guest = allowed && g.storageOf(m.ID) == Yields
		case !m.Guest:
		case g.released && m.Mirror:
			m.Status = Left // with its copies, since this node may never return
			m.Mirror = false
			m.Escrow = 0
			m.Removed = 0
		case mustEnd && o.of(m.ID) != nil: // a silent guest must not be given a vote
			m.Guest = false
			m.Mirror = false
			m.admitAgain(next.Epoch)
		case g.losesOwner(next):
			m.admitAgain(next.Epoch)
		}
	}
	g.chooseMirror(next, allowed)
}

// admitAgain treats m as if it had been removed and had returned, so that its copies become strays.
func (m *Member) admitAgain(epoch uint64) {
	m.Since = epoch
	m.Removed = cmp.Or(m.Removed, epoch)
}

// losesOwner reports whether a member that may own partitions has restarted in next, or has been removed.
func (g *group) losesOwner(next *Config) bool {
	isLost := func(m *Member) bool {
		return m.inQuorum() && (next.removes(m.ID) || next.Member(m.ID).Instance != m.Instance)
	}
	return g.config.count(isLost) > 0
}

// chooseMirror gives next a mirror if it needs one, and takes it away if not. A former mirror stays a guest,
// and the owners drop its copies once the new standby has all counters.
func (g *group) chooseMirror(next *Config, allowed bool) {
	owner := next.soleDisk()
	mirror := next.Mirror()
	if mirror != nil {
		h := g.lastHealth(mirror.ID)
		if owner != nil && (h == nil || h.says(OffersMirror)) {
			return
		}
		mirror.Mirror = false
	}
	if !allowed {
		return
	}

	var choices []choice
	for i := range next.Members {
		m := &next.Members[i]
		if _, h := g.reach(m.ID); m.votes() && h.says(OffersMirror) && !h.is(Drained) {
			choices = append(choices, choiceOf(m))
		}
	}
	chosen := standbyFor(owner, 0, choices)
	if chosen == nil && g.lastHealth(owner.ID).says(AwaitsMirror) {
		chosen = mirror // it wants to stop, but waits for its successor
	}
	if chosen != nil && !g.released {
		chosen.Guest = true
		chosen.Mirror = true
	}
}

// hasCompleteMirror reports whether the mirror, if there is one, has acknowledged all of this node's partitions.
func (g *group) hasCompleteMirror() bool { return g.config.Mirror() == nil || !g.copying() }

// mayLackCounts reports whether this node has a gap, or cannot know that yet. Beside a mirror, one node owns everything.
func (g *group) mayLackCounts() bool {
	for i := range g.partitions {
		if g.partitions[i].Gap != Complete {
			return true
		}
	}
	return !g.recovered
}

// guestIsGone reports whether the cluster need not wait Timing.EvictAfter for m, a down member.
func (g *group) guestIsGone(m *Member) bool {
	return m.Guest && m.Escrow == 0 && (g.knownDead(m.ID) || !g.mayLackCounts())
}

// gapAwaitsGuest reports whether a gap must stay open for the counters of a guest, although it may have ended.
// If the guest was replaced while the owner was down, it has handed them to the nodes of a provisional group.
// Those take a moment to be found.
func (g *group) gapAwaitsGuest(m *Member) bool {
	if !g.mayLackCounts() {
		return false
	}
	absent, isDown := g.absences[m.ID]
	return !isDown || !g.passed(absent.since+g.timing.DeadAfter) || g.anyPeerSays(HasSideGroup)
}
