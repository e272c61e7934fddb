package ownership

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

// found returns the first configuration of a chain. This node and the peers that
// it reaches are the voters, and the other known members are down.
func (m *Machine) found(l Chain, known []Identity) *Config {
	l.Founder = m.self.Process
	c := &Config{Version: Version{l, 1}}
	add := func(i Identity, s Status) {
		if c.Member(i.ID) == nil && c.named(i.Name) == nil {
			c.add(Member{Identity: i, Status: s, Since: 1})
		}
	}
	add(m.self, Active)
	var successors []Identity
	var slowest time.Duration
	for _, p := range m.primary.peers {
		if h := p.beat.Health; p.reachable && !h.is(Drained) && !h.resigned() {
			add(h.identity(p.Process), Active)
			successors = append(successors, h.Successors...)
			slowest = max(slowest, p.lastRoundTrip)
		}
	}
	if m.primary.config.Epoch == 0 {
		known = append(successors, known...)
	}
	for _, i := range known {
		add(i, Down)
	}
	for i := range c.Members {
		c.Members[i].Escrow = Whole / Fraction(len(c.Members))
		if c.Members[i].Status == Down {
			c.Members[i].Removed = 1
		}
	}
	// Only a quorum can lengthen the lease later, and too short a lease would prevent a quorum.
	c.Lease = max(m.timing.lease(c.voters(), slowest), m.primary.lease()).granted()
	c.Holdoff = c.Lease
	return c
}

func (m *Machine) bootstrap(e Bootstrap) {
	if m.primary.config.Epoch > 0 {
		return
	}
	absent := slices.Clone(m.remaining)
	for _, name := range e.Absent {
		// The real member replaces this placeholder by name when it joins.
		absent = append(absent, Identity{Process: Process{ID: ID(xxhash.Sum64String(name))}, Name: name})
	}
	m.primary.install(m.found(Chain{Rank: 1, Founded: e.Wall}, absent))
}

// adopts reports whether to install the configuration attached to m.
func (g *group) adopts(m *Message) bool {
	mine := g.config
	theirs := m.Config
	if g.scope == Provisional || mine.Epoch == 0 || mine.Chain == theirs.Chain {
		return theirs.after(mine.Version)
	}
	// A working cluster never gives way to one that may be dead.
	beat, _ := m.Body.(Heartbeat)
	working := beat.Health.is(HasLease)

	// A new chain cannot work until its founding voters have adopted it.
	me := theirs.Member(g.self.ID)
	invited := me.votes() && me.Since == 1 && !g.hasLeft(theirs.Chain) && (mine.Epoch == 1 || !g.hasQuorum)
	switch {
	case mine.Chain.Follows(theirs.Chain):
		return working
	case theirs.Chain.Follows(mine.Chain):
		return !g.hasQuorum && (invited || (working && g.now >= g.quorumChanged+g.timing.DeadAfter))
	case theirs.outranks(mine):
		return working || invited || mine.Lone()
	}
	return working && !theirs.Lone() && !g.hasQuorum && g.now >= g.quorumChanged+g.timing.DeadAfter
}

// Lone reports whether c has one member, like that of a node that found no seed.
func (c *Config) Lone() bool { return c.count((*Member).remains) == 1 }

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
	m.abandoned = append(slices.DeleteFunc(slices.Clone(m.abandoned), superseded), v)
}

func (m *Machine) hasLeft(c Chain) bool {
	return slices.ContainsFunc(m.abandoned, func(v Version) bool { return v.Chain == c })
}

// abstains reports whether this node has returned to a chain that still lists it
// from before it left. It has forgotten its vote, so it must be removed and readmitted.
func (g *group) abstains() bool {
	return g.scope == Primary && slices.ContainsFunc(g.abandoned, func(v Version) bool {
		m := g.config.Member(g.self.ID)
		return v.Chain == g.config.Chain && m.votes() && m.Since <= v.Epoch
	})
}
