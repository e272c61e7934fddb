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

// Departure returns the progress of leaving, which tells the driver whether the node may stop.
func (a *Authority) Departure() Departure { return a.departure }

func (g *group) departure() Departure {
	c := g.config
	switch me := c.Member(g.self.ID); {
	case !g.leaving:
		return Staying
	case me.votes():
		// A peer that has just left is waiting for this node to save that.
		owesSave := g.unsaved() && g.disk != DiskBroken && g.peerWaitsToStop()
		isLast := me.inQuorum() && c.voters()-c.count((*Member).isMirror) == 1
		if isLast && g.hasCompleteMirror() && !g.expectsVoter() && !owesSave {
			return LastNode
		}
	case g.applied:
		// The voters may still admit this node, and would then need its vote.
	case c.Epoch > 0 && !g.announced():
		// The voters may not know yet that this node has lost its vote.
	case !me.remains() && g.drained():
		return Departed
	case g.resigned:
		return Resigned
	}
	return Draining
}

// announced reports whether the voters have this node's configuration. Until a quorum has saved it,
// they may need this node's vote. Until every reachable voter has it, one may still send calls here.
func (g *group) announced() bool {
	savedIfAble := func(m *Member) bool {
		h := g.currentHealth(m)
		return h != nil && (!g.peer(m.ID).beat.Unsaved || h.Disk == DiskBroken)
	}
	unaware := func(m *Member) bool { return g.reachesVoter(m) && g.currentHealth(m) == nil }
	return g.config.quorum(savedIfAble) && g.config.count(unaware) == 0
}

// mayForgetCluster reports whether a node that has left may start its next run as a newcomer. Otherwise
// it keeps its configuration, for voters with failing disks that restart with an earlier one.
func (g *group) mayForgetCluster() bool {
	if g.config.Epoch == 0 {
		// The node stops without having found a cluster. A save would erase the members that
		// its disk remembers from an earlier run.
		return false
	}

	hasSaved := func(m *Member) bool {
		h := g.currentHealth(m)
		return h != nil && h.Disk == DiskWorks && !g.peer(m.ID).beat.Unsaved
	}
	return g.config.quorum(hasSaved)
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
	if g.scope != Primary {
		return false
	}

	waits := func(id ID) bool {
		_, h := g.reach(id)
		return h != nil && !h.resigned() && h.Disk != DiskBroken
	}
	if slices.ContainsFunc(g.candidates(), waits) || g.health.says(AwaitsMirror) {
		return true
	}

	mayBeStalled := func(m *Member) bool {
		wentDown := m.Status == Down && m.Removed > firstEpoch
		if !wentDown || m.Replaced || g.hasResigned(m) || g.knownDead(m.ID) {
			return false
		}
		return !g.passed(g.absences[m.ID].since + g.timing.DeadAfter)
	}
	return g.config.count(mayBeStalled) > 0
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
	if !g.hasResigned(m) {
		return false
	}
	if m.Status == Leaving && o.of(m.ID).is(Drained) {
		return false // it has finished after all, and becomes Left instead of Down
	}
	unheard := func(v *Member) bool { return v.votes() && o.of(v.ID) == nil }
	return g.config.count(unheard) == 0
}

// updateApplication returns the flags Connected, with which this node asks to be admitted, and
// Drained. It sets applied if the voters can act on that request. They may do so until the epoch
// ends, so the node does not take the request back before then.
func (g *group) updateApplication() (connected, drained bool) {
	isMember := g.config.Member(g.self.ID).remains()

	// The voters do not count a drained newcomer as a candidate, so that flag would take back its request.
	newcomerApplied := g.applied && !isMember
	drained = (g.leaving || g.mayEndYield()) && g.drained() && !newcomerApplied

	connected = !g.joined() && g.reachesAllVoters()
	if connected && !g.applied {
		connected = !g.resigned && !g.staysOut()
	}

	isCandidate := !drained || isMember
	if connected && isCandidate && g.config.Epoch > 0 {
		g.applied = true
	}
	return connected, drained
}
