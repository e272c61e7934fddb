package ownership

import (
	"errors"
	"maps"
	"slices"
)

// The reasons for refusing an Evict.
var (
	ErrNoMember  = errors.New("the cluster has no member with this name")
	ErrReachable = errors.New("the member is reachable, or was a moment ago")
	ErrNoQuorum  = errors.New("this node is not part of a quorum of the voters")
)

// absence is a node's record of a down member.
type absence struct {
	since   Time
	evicted bool // by an operator
}

// noteDown updates absences to match the configuration.
func (g *group) noteDown() {
	maps.DeleteFunc(g.absences, func(id ID, _ absence) bool {
		m := g.config.Member(id)
		return m == nil || m.Status != Down
	})
	for _, m := range g.config.Members {
		if _, known := g.absences[m.ID]; m.Status == Down && !known {
			g.absences[m.ID] = absence{since: g.now}
		}
	}
}

// knownDead reports whether a node's port refuses connections, or another process answers there.
// Unlike exited, it is no proof that the process has ended.
func (m *Machine) knownDead(id ID) bool { return slices.Contains(m.members.Dead, id) }

// evictable reports whether the next configuration omits m.
func (g *group) evictable(m *Member) bool {
	return g.overdue(m) && (g.absences[m.ID].evicted || !g.mayHaveOnlyCopy(m))
}

// overdue reports whether the cluster has waited long enough for m. Only the time for which this node
// has had a quorum counts toward Timing.EvictAfter.
func (g *group) overdue(m *Member) bool {
	if m.Status != Down {
		return false
	}
	a := g.absences[m.ID]
	deadline := max(a.since, g.quorumChanged) + g.timing.EvictAfter
	replacedAndDead := m.Replaced && g.knownDead(m.ID)
	due := a.evicted || replacedAndDead || g.guestIsGone(m) || g.passed(deadline)

	// A down member that is reachable, as with a broken link or disk, can still bring its counters back.
	return due && (m.Replaced || !g.reachedByAny(m.ID))
}

// reachedByAny reports whether this node or a voter reaches a down member.
func (g *group) reachedByAny(id ID) bool {
	_, h := g.reach(id)
	return h != nil || g.anyVoter(func(_ *Member, h *Health) bool { return slices.Contains(h.Candidates, id) })
}

// evict handles an operator's request, and returns the reason if it refuses.
func (m *Machine) evict(e Evict) error {
	g := m.primary

	// If a new member has taken the name, the request is for the old one.
	target := g.config.named(e.Name)
	replaced := func(m Member) bool { return m.Replaced && m.Name == e.Name }
	if i := slices.IndexFunc(g.config.Members, replaced); i >= 0 {
		target = &g.config.Members[i]
	}
	if target == nil || target.Status == Left {
		return ErrNoMember
	}

	switch {
	case g.reachedByAny(target.ID) && !target.Replaced:
		return ErrReachable
	case g.hasQuorum && target.votes():
		// The quorum would have removed a voter that had been silent for a lease.
		return ErrReachable
	case !e.Force && g.foundedByMinority():
		return ErrNoQuorum
	case g.hasQuorum && g.mayVote(m.self.Process):
		g.absences[target.ID] = absence{evicted: true} // this node's next proposal omits it
	case g.hasQuorum || !e.Force:
		// Either a quorum works without this node, or there is none and the request is not forced.
		return ErrNoQuorum
	default:
		m.force(g.config.identities(target.ID))
	}
	return nil
}

// foundedByMinority reports whether the chain was started, not by force, without members
// that still outnumber its voters. Those may be running as the real cluster.
func (g *group) foundedByMinority() bool {
	c := g.config
	return c.Chain.Rank == unforcedRank && c.count((*Member).downSinceFounding) > c.voters()
}

// force starts a chain that replaces those of this node and of the peers that it reaches.
// The other members of known are down in it.
func (m *Machine) force(known []Identity) {
	g := m.primary
	next := m.firstConfig(Chain{Rank: g.highestRank() + 1, Founded: g.config.Chain.Founded}, known)

	// Every copy becomes a stray, so the voters count as returning. If one of them goes down before
	// it has handed its strays in, the gaps then wait for it.
	for i := range next.Members {
		next.Members[i].Removed = firstEpoch
	}
	g.install(next)
}

// highestRank returns the highest rank among the chains of this node and the peers that it reaches.
func (g *group) highestRank() uint64 {
	rank := g.config.Chain.Rank
	for _, p := range g.peers {
		if p.reachable {
			rank = max(rank, p.version.Chain.Rank)
		}
	}
	return rank
}

// replaceDead restores a quorum that was lost with voters that have restarted without their
// disks. If new nodes with the names of the dead voters would complete a quorum, it starts a new
// chain, as a forced eviction does.
func (m *Machine) replaceDead() {
	g := m.primary
	if g.hasQuorum || m.leaving || len(m.members.Dead) == 0 {
		return
	}

	// This node's configuration must be the latest. It may not be if the node has read it from
	// disk, or if a peer has followed a forced eviction since.
	if !g.joined() || g.highestRank() > g.config.Chain.Rank {
		return
	}

	// A voter that is merely silent may be running with a configuration that the dead ones agreed to.
	mayRun := func(v *Member) bool { return v.votes() && !g.reachesVoter(v) && !m.knownDead(v.ID) }
	if g.config.count(mayRun) > 0 {
		return
	}

	present := func(v *Member) bool {
		return g.reachesVoter(v) || (m.knownDead(v.ID) && g.reachesNamesake(v.Identity))
	}
	if !g.config.quorum(present) {
		return
	}

	forceAt := g.quorumChanged + m.timing.DeadAfter/2 + g.proposerTurn()
	if m.passed(forceAt) && !g.hasLease() {
		known := g.config.identities(0)
		if g.hasEveryPartition() {
			known = slices.DeleteFunc(known, g.reachesNamesake) // nothing needs their disks
		}
		m.force(known)
		g.advance()
	}
}

// reachesNamesake reports whether a reachable peer with another ID has m's name.
func (g *group) reachesNamesake(m Identity) bool {
	return slices.ContainsFunc(g.peers, func(p *peer) bool {
		return p.reachable && p.ID != m.ID && p.beat.Health.Name == m.Name
	})
}
