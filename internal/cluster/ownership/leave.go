package ownership

import "slices"

// Departure is the progress of an orderly leave.
type Departure uint8

const (
	// Staying means that the node was not told to leave.
	Staying Departure = iota
	// Draining means that it still has counters or a vote.
	Draining
	// LastNode means that no other node can take its counters.
	LastNode
	// Departed means that its counters are elsewhere and the cluster works without it.
	Departed
	// Resigned means that the cluster works without its vote, but may lack its counters.
	Resigned
)

// Departure reports whether the node may stop.
func (a *Authority) Departure() Departure { return a.departure }

func (g *group) departure() Departure {
	c := g.config
	switch me := c.Member(g.self.ID); {
	case !g.leaving:
		return Staying
	case me.votes():
		owesSave := g.unsaved() && g.disk != DiskBroken && g.peerWaitsToStop()
		if c.voters() == 1 && !g.expectsVoter() && !owesSave {
			return LastNode
		}
	case g.applied, c.Epoch > 0 && !g.announced():
	case !me.remains() && g.drained():
		return Departed
	case g.resigned:
		return Resigned
	}
	return Draining
}

// announced reports whether the voters have this node's configuration. Until a quorum has saved it,
// they may need its vote. Until all that it reaches have it, they may send it calls.
func (g *group) announced() bool {
	savedIfAble := func(m *Member) bool {
		h := g.current(m)
		return h != nil && (!g.peer(m.ID).beat.Unsaved || h.Disk == DiskBroken)
	}
	unaware := func(m *Member) bool { return g.reachesVoter(m) && g.current(m) == nil }
	return g.config.quorum(savedIfAble) && g.config.count(unaware) == 0
}

// mayForgetCluster reports whether a node that has left may start its next run as a newcomer. Otherwise
// it keeps its configuration, for voters with failing disks that restart with an earlier one.
func (g *group) mayForgetCluster() bool {
	hasSaved := func(m *Member) bool {
		h := g.current(m)
		return h != nil && h.Disk == DiskWorks && !g.peer(m.ID).beat.Unsaved
	}
	return g.config.Epoch == 0 || g.config.quorum(hasSaved)
}

// peerWaitsToStop reports whether a peer that is leaving has no vote any more.
func (g *group) peerWaitsToStop() bool {
	return slices.ContainsFunc(g.peers, func(p *peer) bool {
		return p.reachable && p.beat.Health.is(WantsLeave) && !g.config.Member(p.ID).votes()
	})
}

// expectsVoter reports whether another node may soon be admitted: one that waits for that, or
// one that has just gone down and may only be slow. Without this node it would have no quorum.
func (g *group) expectsVoter() bool {
	waits := func(id ID) bool {
		_, h := g.reach(id)
		return h != nil && !h.resigned() && h.Disk != DiskBroken
	}
	return g.scope == Primary && (slices.ContainsFunc(g.candidates(), waits) || g.config.count(func(m *Member) bool {
		return m.Status == Down && m.Removed > 1 && !m.Replaced && !g.hasResigned(m) &&
			!slices.Contains(g.members.Dead, m.ID) && !g.passed(g.absences[m.ID].since+g.timing.DeadAfter)
	}) > 0)
}

// resign ends this process's leases for good. If it has no escrow to reconcile, it spends none again.
func (m *Machine) resign(e Resign) {
	m.leaving = true
	m.resigned = true
	m.eachGroup(func(g *group) { g.leaseEnd = 0 })
	if !e.Spent {
		m.escrow.state = escrowClosed
		m.escrow.covered = false
	}
}

// hasResigned reports whether m's process is known never to use a lease again.
func (g *group) hasResigned(m *Member) bool {
	if m.Process == g.self.Process {
		return g.resigned
	}
	p := g.peer(m.ID)
	return p != nil && p.Process == m.Process && p.beat.Health.resigned()
}

// dismissed reports whether to remove a voter that has resigned, without waiting for it to
// fall silent. All voters must be heard, or else those that remain might be no quorum.
func (g *group) dismissed(m *Member, o opinions) bool {
	return g.hasResigned(m) && (m.Status != Leaving || !o.of(m.ID).is(Drained)) &&
		g.config.count(func(v *Member) bool { return v.votes() && o.of(v.ID) == nil }) == 0
}

// applies reports whether this node asks to be admitted, and whether it has nothing left to hand
// off. The voters may act on a request until the epoch ends, so it is not taken back before.
func (g *group) applies() (connected, drained bool) {
	drained = g.leaving && g.drained() && (!g.applied || g.config.Member(g.self.ID).remains())
	connected = !g.joined() && g.config.count(g.reachesVoter) == g.config.voters() && (!g.resigned || g.applied)
	if connected && !g.applied && g.staysOut() {
		connected = false
	}
	if connected && g.config.Epoch > 0 && (!drained || g.config.Member(g.self.ID).remains()) {
		g.applied = true
	}
	return connected, drained
}
