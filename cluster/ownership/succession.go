package ownership

import "slices"

// A member without a disk takes its vote with it. When a quorum can no longer be had for that
// reason, the remaining nodes start a chain that succeeds the old one.

// exited reports whether a node is diskless, and proven to have ended.
func (m *Machine) exited(id ID) bool { return slices.Contains(m.members.Exited, id) }

// leftNothing reports whether a member has exited, and its escrow need not stay reserved.
func (g *group) leftNothing(id ID) bool { return g.exited(id) && !slices.Contains(g.indebted, id) }

// noteExits records what the last heartbeats of the exited peers say, before those are forgotten.
func (g *group) noteExits() {
	g.upToDate = false
	forgotten := func(id ID) bool { return !g.exited(id) }
	g.witnessed = slices.DeleteFunc(g.witnessed, forgotten)
	g.indebted = slices.DeleteFunc(g.indebted, forgotten)

	for _, id := range g.members.Exited {
		p := g.peer(id)
		if p == nil || p.beat.Echo == 0 || slices.Contains(g.witnessed, id) {
			continue
		}
		if h := p.beat.Health; h.resigned() && h.Escrow > 0 {
			// It has not given its escrow back, so it has spent some that no owner knows of.
			g.indebted = append(g.indebted, id)
		}
		// The echo is a time of this node, so heartbeats that waited out a stall do not look recent.
		recent := g.now-p.beat.Echo <= g.lease().granted()+g.timing.DeadAfter/2
		if recent && p.version.Chain == g.config.Chain {
			g.witnessed = append(g.witnessed, id)
		}
	}
}

// advanceSuccession starts a new chain if this node has lost the quorum for good.
func (m *Machine) advanceSuccession() {
	g := m.primary
	if g.hasQuorum || g.config.Epoch == 0 || m.leaving || g.highestRank() > g.config.Chain.Rank {
		return
	}

	turn := g.turn(anyPeer)
	if g.joined() {
		turn = g.proposerTurn()
	}

	// The wait of one lease duration lets all leases of the old chain end, and all exits become known.
	afterExits := g.quorumChanged + g.lease().granted() + turn
	patience := m.timing.EvictAfter
	if m.storage() == StoresDurable && !slices.ContainsFunc(g.endorsed, g.missing) {
		// Members without a disk have fallen silent before they could yield. Quotas must not wait for them.
		// But a candidate that is missing too may have a disk, and may be counting with them.
		patience = m.timing.DeadAfter
	}
	afterSilence := g.quorumChanged + patience + g.turn(anyPeer)
	switch {
	case !g.leaseless():
		// The old chain is still deciding calls.
	case g.quorumExited() && m.passed(afterExits):
		m.succeed(g.leftNothing)
	case g.missesOnlyDiskless() && m.passed(afterSilence):
		m.succeed(g.missing)
	case g.orphaned() && m.passed(g.quorumChanged+g.orphanWait()+g.turn(anyPeer)):
		m.succeed(g.missing)
	}
}

// Follows reports whether l has succeeded o, directly or through other chains. Each succession
// adds a nanosecond, and unrelated chains are never founded that close together.
func (l Chain) Follows(o Chain) bool {
	const maxSteps = 100
	steps := l.Founded - o.Founded
	return l.Rank == o.Rank && steps > 0 && steps <= maxSteps
}

// isSiblingOf reports whether l and o, which differ, were started in place of the same chain.
func (l Chain) isSiblingOf(o Chain) bool { return l.Rank == o.Rank && l.Founded == o.Founded }

func anyPeer(*peer) bool { return true }

// missing reports whether a node is unreachable.
func (g *group) missing(id ID) bool {
	_, h := g.reach(id)
	return h == nil
}

// quorumExited reports whether the chain has ended for good: every node that could continue it is
// either reachable or has exited. design/ownership.md argues this under "Why it is safe".
func (g *group) quorumExited() bool {
	if len(g.witnessed) == 0 {
		return false
	}
	c := g.config
	if !g.joined() && c.count(g.reachesVoter) > 0 {
		return false // only a voter knows which nodes may have been admitted
	}

	silentVoter := func(m *Member) bool { return m.votes() && !g.reachesVoter(m) && !g.exited(m.ID) }
	silentCandidate := func(id ID) bool { return g.missing(id) && !g.exited(id) }
	if c.count(silentVoter) > 0 || slices.ContainsFunc(g.endorsed, silentCandidate) {
		return false
	}

	// Voters that were out of reach before they exited may have handed over to unknown nodes.
	return c.quorum(func(m *Member) bool { return g.reachesVoter(m) || slices.Contains(g.witnessed, m.ID) })
}

// missesOnlyDiskless reports whether every member with a disk is reachable. It need not have a vote: if it is
// down, abstains or has followed a chain that does not work, and the other voters are gone, nobody can admit
// it again. Without any diskless member, the disks must all be in this chain.
func (g *group) missesOnlyDiskless() bool {
	hasDiskless := slices.ContainsFunc(g.config.Members, func(m Member) bool { return m.Diskless() })
	isHere := func(m *Member) bool {
		if g.missing(m.ID) {
			return false
		}
		return hasDiskless || m.ID == g.self.ID || g.peer(m.ID).version.Chain == g.config.Chain
	}
	return g.config.count(func(m *Member) bool { return m.remainsWithDisk() && !isHere(m) }) == 0
}

// succeed starts a chain without the members that are gone. The others keep their escrow, and it is
// reserved until they have caught up, because they may have spent it since the quorum was lost.
func (m *Machine) succeed(gone func(ID) bool) {
	g := m.primary
	chain := g.config.Chain
	chain.Founder = m.self.Process
	chain.Founded++        // younger, so that it gives way if the others are only cut off
	for m.hasLeft(chain) { // this node has succeeded the same chain before
		chain.Founded++
	}

	next := m.firstConfig(chain, nil)
	for i := range next.Members {
		next.Members[i].Escrow = 0
	}
	for _, old := range g.config.Members {
		if !old.remains() || gone(old.ID) {
			continue
		}
		if next.Member(old.ID) == nil {
			replaced := old.Replaced || next.named(old.Name) != nil
			next.add(Member{Identity: old.Identity, Status: Down, Since: firstEpoch, Replaced: replaced})
		}
		member := next.Member(old.ID)
		member.Escrow = old.Escrow
		member.Removed = firstEpoch
	}

	g.install(next)
	g.advance()
}
