package ownership

import (
	"slices"

	"github.com/cespare/xxhash/v2"
)

// found returns the first configuration of a lineage. This node and the peers that
// it reaches are the voters, and the other known members are down.
func (m *Machine) found(l Lineage, known []Identity) *Config {
	l.Founder = m.self.Process
	c := &Config{Version: Version{l, 1}}
	add := func(i Identity, s Status) {
		if c.Member(i.ID) == nil && c.named(i.Name) == nil {
			c.add(Member{Identity: i, Status: s, Since: 1, Reserved: s == Down})
		}
	}
	add(m.self, Active)
	for _, p := range m.primary.peers {
		if h := p.beat.Health; p.reachable && !h.is(Drained) {
			add(Identity{p.Process, h.Name, h.Zone}, Active)
		}
	}
	for _, i := range known {
		add(i, Down)
	}
	for i := range c.Members {
		c.Members[i].Escrow = Whole / Fraction(len(c.Members))
	}
	c.Lease = max(m.timing.lease(c.voters(), 0), m.primary.lease()).granted()
	c.Guard = c.Lease
	return c
}

func (m *Machine) bootstrap(e Bootstrap) {
	if m.primary.config.Epoch > 0 {
		return
	}
	var absent []Identity
	for _, name := range e.Absent {
		// The real member replaces this placeholder by name when it joins.
		absent = append(absent, Identity{Process: Process{ID: ID(xxhash.Sum64String(name))}, Name: name})
	}
	m.primary.install(m.found(Lineage{Generation: 1, Founded: e.Wall}, absent))
}

// stranded reports whether this node has lost the primary group.
func (m *Machine) stranded() bool {
	g := m.primary
	return g.config.Epoch > 0 && !g.hasQuorum && !g.hasLease() &&
		!slices.ContainsFunc(g.peers, func(p *peer) bool { return p.serving })
}

// joinProvisional creates the provisional group, if c is a reason to. The group
// starts from copies of the primary counters, which stay as they are.
func (m *Machine) joinProvisional(c *Config) {
	if m.provisional != nil || c == nil || !m.stranded() || c.Lineage.compare(m.retired) <= 0 {
		return
	}
	m.provisional = newGroup(m, Provisional, len(m.primary.partitions))
	m.provisional.importFrom(m.primary)
	m.provisional.install(c)
	// Until now this node has ignored the group's messages, and so needs a new epoch.
	m.provisional.wantsEpoch = c.Lineage.Founder != m.self.Process
}

// advanceProvisional ends the provisional group when the primary works again, and
// founds one when the wait for a lost quorum is over.
func (m *Machine) advanceProvisional() {
	if m.provisional != nil && m.primary.hasLease() {
		m.primary.importFrom(m.provisional)
		m.primary.wantsEpoch = true
		m.retired, m.provisional = m.provisional.config.Lineage, nil
		m.primary.advance()
	}
	g, latest := m.primary, m.retired
	if m.provisional != nil {
		g, latest = m.provisional, m.provisional.config.Lineage
		g.advance()
	}
	if m.leaving || g.hasQuorum || !m.stranded() || !m.passed(g.giveUpAt()) {
		return
	}
	c := m.found(Lineage{Generation: latest.Generation + 1}, nil)
	if m.provisional == nil {
		m.joinProvisional(c)
	} else {
		m.provisional.install(c)
	}
	m.provisional.advance()
}

// giveUpAt is when a node without a quorum stops waiting for the missing voters.
func (g *group) giveUpAt() Time {
	silent := g.config.count(func(m *Member) bool {
		_, h := g.primary.reach(m.ID) // a voter that answers only there has left this group
		return m.votes() && h == nil && m.ID != g.self.ID && !slices.Contains(g.members.Dead, m.ID)
	})
	wait := g.timing.EvictAfter
	switch {
	case silent == 0:
		wait = g.timing.DeadAfter
	case 2*g.config.count(g.reachesVoter) == g.config.voters():
		wait = g.timing.EvenSplitAfter
	}
	return g.quorumChanged + wait + g.primary.turn(func(*peer) bool { return true })
}
