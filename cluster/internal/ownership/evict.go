package ownership

import (
	"errors"
	"maps"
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
	_, h := g.reach(m.ID)
	a := g.absences[m.ID]
	return h == nil && (a.evicted || g.passed(max(a.since, g.quorumChanged)+g.timing.EvictAfter))
}

func (m *Machine) evict(e Evict) error {
	g := m.primary
	target := g.config.named(e.Name)
	if target == nil || target.Status == Left {
		return ErrNoMember
	}
	switch _, h := g.reach(target.ID); {
	case h != nil, g.hasQuorum && target.votes():
		return ErrReachable
	case g.hasQuorum && g.mayVote(m.self.Process):
		g.absences[target.ID] = absence{evicted: true}
	case g.hasQuorum || !e.Force:
		return ErrNoQuorum
	default:
		var absent []Identity
		for _, other := range g.config.Members {
			if other.ID != target.ID && other.Status != Left {
				absent = append(absent, other.Identity)
			}
		}
		old := g.config.Lineage
		g.install(m.found(Lineage{Generation: old.Generation + 1, Founded: old.Founded}, absent))
	}
	return nil
}
