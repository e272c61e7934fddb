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

// overdue reports whether to evict m. Only time with a quorum counts.
func (g *group) overdue(m *Member) bool {
	if m.Status != Down {
		return false
	}
	a := g.absences[m.ID]
	due := a.evicted || (m.Replaced && slices.Contains(g.members.Dead, m.ID)) || g.passed(max(a.since, g.quorumChanged)+g.timing.EvictAfter)
	return due && (m.Replaced || !g.reachedByAny(m.ID))
}

// reachedByAny reports whether this node or a voter reaches a down member.
func (g *group) reachedByAny(id ID) bool {
	_, h := g.reach(id)
	return h != nil || g.anyVoter(func(_ *Member, h *Health) bool { return slices.Contains(h.Candidates, id) })
}

func (m *Machine) evict(e Evict) error {
	g := m.primary
	target := g.config.named(e.Name)
	if i := slices.IndexFunc(g.config.Members, func(m Member) bool { return m.Replaced && m.Name == e.Name }); i >= 0 {
		target = &g.config.Members[i]
	}
	if target == nil || target.Status == Left {
		return ErrNoMember
	}
	switch {
	case g.reachedByAny(target.ID) && !target.Replaced, g.hasQuorum && target.votes():
		return ErrReachable
	case !e.Force && g.foundedByMinority():
		return ErrNoQuorum
	case g.hasQuorum && g.mayVote(m.self.Process):
		g.absences[target.ID] = absence{evicted: true}
	case g.hasQuorum || !e.Force:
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
	return c.Chain.Rank == 1 && c.count(func(m *Member) bool { return m.Status == Down && m.Removed == 1 }) > c.voters()
}

// force starts a chain that replaces those of this node and of the peers that it reaches.
// The other members of known are down in it.
func (m *Machine) force(known []Identity) {
	g := m.primary
	next := m.found(Chain{Rank: g.highestRank() + 1, Founded: g.config.Chain.Founded}, known)

	// Every copy becomes a stray, so the voters count as returning. If one of them goes down before
	// it has handed its strays in, the gaps then wait for it.
	for i := range next.Members {
		next.Members[i].Removed = 1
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
// disks. A dead member whose name is in use again counts as evicted, here as by force.
//
// Those voters may have agreed on later configurations. So this process must have been a voter
// itself until they went, no peer may have followed a forced eviction since, and no voter may be
// merely silent.
func (m *Machine) replaceDead() {
	g := m.primary
	if g.hasQuorum || m.leaving || !g.joined() || len(m.members.Dead) == 0 || g.highestRank() > g.config.Chain.Rank ||
		g.config.count(func(v *Member) bool { return v.votes() && !g.reachesVoter(v) && !slices.Contains(m.members.Dead, v.ID) }) > 0 {
		return
	}
	replaced := func(v *Member) bool {
		return slices.Contains(m.members.Dead, v.ID) && slices.ContainsFunc(g.peers, func(p *peer) bool {
			return p.reachable && p.ID != v.ID && p.beat.Health.Name == v.Name
		})
	}
	if g.config.quorum(func(v *Member) bool { return g.reachesVoter(v) || replaced(v) }) &&
		m.passed(g.quorumChanged+m.timing.DeadAfter/2+g.proposerTurn()) && !g.hasLease() {
		m.force(g.config.identities(0))
		g.advance()
	}
}
