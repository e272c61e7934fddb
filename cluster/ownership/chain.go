package ownership

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

// firstConfig returns the first configuration of a chain that this node founds. This node and the
// peers that it reaches are the voters, and the other known members are down.
func (m *Machine) firstConfig(chain Chain, known []Identity) *Config {
	chain.Founder = m.self.Process
	c := &Config{Version: Version{Chain: chain, Epoch: firstEpoch}}
	addVoter := func(i Identity) {
		if c.Member(i.ID) == nil && c.named(i.Name) == nil {
			c.add(Member{Identity: i, Status: Active, Since: firstEpoch})
		}
	}

	addVoter(m.self)
	var successors []Identity
	var slowest time.Duration
	for _, p := range m.primary.peers {
		h := p.beat.Health
		aboutToStop := h.is(Drained) || h.resigned()
		if p.reachable && !aboutToStop {
			addVoter(h.identity(p.Process))
			successors = append(successors, h.Successors...)
			slowest = max(slowest, p.lastRoundTrip)
		}
	}

	// After a whole cluster has stopped, the first nodes to restart may be ones that had left and
	// handed their counters to others. Listing those others as down makes quotas wait for them.
	if m.primary.config.Epoch == 0 {
		known = append(successors, known...)
	}
	m.await(c, known)

	for i := range c.Members {
		c.Members[i].Escrow = Whole / Fraction(len(c.Members))
	}

	// Only a quorum can lengthen the lease later, and too short a lease would prevent a quorum.
	c.Lease = max(m.timing.lease(c.voters(), slowest), m.primary.lease()).granted()
	c.Holdoff = c.Lease
	return c
}

// bootstrap starts a new cluster, unless this node already knows one.
func (m *Machine) bootstrap(e Bootstrap) {
	if m.primary.config.Epoch > 0 {
		return
	}

	absent := slices.Clone(m.remaining)
	for _, name := range e.Absent {
		// The real member replaces this placeholder by name when it joins.
		placeholder := Process{ID: ID(xxhash.Sum64String(name))}
		absent = append(absent, Identity{Process: placeholder, Name: name})
	}
	first := m.firstConfig(Chain{Rank: unforcedRank, Founded: e.Wall}, absent)
	m.primary.install(first)
}

// adopts reports whether to install the configuration attached to m.
func (g *group) adopts(m *Message) bool {
	mine := g.config
	theirs := m.Config
	if g.scope == Provisional || mine.Epoch == 0 || mine.Chain == theirs.Chain {
		return theirs.after(mine.Version)
	}

	// Two primary chains have met.
	beat, _ := m.Body.(Heartbeat)
	working := beat.Health.is(HasLease)
	settled := g.now >= g.quorumChanged+g.timing.DeadAfter
	if !working && !settled && g.hasLeftAfter(theirs.Version) {
		// A chain that has shrunk to one node can lose to a chain that its earlier epochs beat. Nodes that
		// went back to such an epoch at once would pass it on, and go round the two chains without end.
		// They do go back in the end, because the nodes that are still in that epoch may need them.
		return false
	}
	if adopt, decided := g.chooseByDisks(m, beat.Health); decided {
		return adopt
	}

	// A working cluster never gives way to one that may be dead. But a chain may need this node's vote in
	// order to work: it is new, or this node has crashed before it could save that it had joined.
	me := theirs.Member(g.self.ID)
	invited := me.votes() && !g.hasLeft(theirs.Chain) && (mine.Epoch == firstEpoch || !g.hasQuorum)
	lostQuorumLongAgo := !g.hasQuorum && settled

	switch {
	case mine.Chain.Follows(theirs.Chain):
		// This node's chain replaced theirs on the assumption that it was dead.
		return working
	case theirs.Chain.Follows(mine.Chain):
		// They took this node's chain for dead. If it still has a quorum, they must give way.
		return (invited && !g.hasQuorum) || (working && lostQuorumLongAgo)
	case theirs.outranks(mine):
		// If two nodes have succeeded a chain at once, the voters can cross over and forget their votes in
		// both successors. They must gather in one, which can then be succeeded in turn.
		gathers := mine.Chain.isSiblingOf(theirs.Chain) && lostQuorumLongAgo && g.deserted()
		return working || invited || mine.Lone() || gathers
	default:
		// This node's chain has precedence, unless it has stopped working.
		return working && !theirs.Lone() && lostQuorumLongAgo
	}
}

// deserted reports whether so many voters abstain or are in other chains that the rest are no quorum.
// A voter that is out of reach may still have its vote.
func (g *group) deserted() bool {
	mayVote := func(m *Member) bool { return g.reachesVoter(m) || g.missing(m.ID) }
	return !g.config.quorum(mayVote)
}

// Lone reports whether c has one member apart from guests, like that of a node that found no seed.
func (c *Config) Lone() bool {
	return c.count(func(m *Member) bool { return m.remains() && !m.Guest }) == 1
}

// outranks orders primary chains as Chain.compare does, except that within a
// rank a lone node gives way to a cluster, whatever its clock said.
func (c *Config) outranks(o *Config) bool {
	if c.Chain.Rank == o.Chain.Rank && c.Lone() != o.Lone() {
		return o.Lone()
	}
	return c.Chain.compare(o.Chain) > 0
}

// abandon records that this node forgets its vote in a chain.
func (m *Machine) abandon(v Version) {
	superseded := func(o Version) bool { return o.Chain == v.Chain && o.Epoch <= v.Epoch }

	// The slice is cloned because a State that is being saved may share it.
	m.abandoned = slices.DeleteFunc(slices.Clone(m.abandoned), superseded)
	m.abandoned = append(m.abandoned, v)
}

func (m *Machine) hasLeft(c Chain) bool {
	return slices.ContainsFunc(m.abandoned, func(v Version) bool { return v.Chain == c })
}

// hasLeftAfter reports whether this node has left the chain of v in a later epoch.
func (m *Machine) hasLeftAfter(v Version) bool {
	return slices.ContainsFunc(m.abandoned, func(left Version) bool { return left.Chain == v.Chain && left.Epoch > v.Epoch })
}

// abstains reports whether this node has returned to a chain that still lists it
// from before it left. It has forgotten its vote, so it must be removed and readmitted.
func (g *group) abstains() bool {
	if g.scope != Primary {
		return false
	}
	return slices.ContainsFunc(g.abandoned, func(v Version) bool {
		m := g.config.Member(g.self.ID)
		return v.Chain == g.config.Chain && m.votes() && m.Since <= v.Epoch
	})
}
