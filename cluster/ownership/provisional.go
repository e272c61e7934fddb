package ownership

// stranded reports whether this node has lost the primary group.
func (m *Machine) stranded() bool {
	g := m.primary
	return !m.unreplicated && g.config.Epoch > 0 && !g.hasQuorum && g.leaseless()
}

// joinProvisional creates the provisional group with the configuration c, if this node has lost the
// primary group. The group starts from copies of the primary counters, which stay as they are.
func (m *Machine) joinProvisional(c *Config) {
	if m.provisional != nil || c == nil || !m.stranded() {
		return
	}
	if c.Chain.compare(m.retired) <= 0 {
		return // this node may have voted in that chain, and has forgotten how
	}

	m.strandedAt = m.primary.config.Version
	m.provisional = newGroup(m, Provisional, len(m.primary.partitions))
	m.provisional.importFrom(m.primary)
	m.provisional.install(c)
}

// endProvisional turns the counters of the provisional group into strays of the primary.
func (m *Machine) endProvisional() {
	m.primary.importFrom(m.provisional)
	m.retired = m.provisional.config.Chain
	m.provisional = nil
}

// advanceProvisional ends the provisional group when the primary works again, and
// founds one when the wait for a lost quorum is over.
func (m *Machine) advanceProvisional() {
	if m.provisional != nil && m.primary.hasLease() {
		m.endProvisional()
		m.primary.wantsEpoch = true // owners learn of the new strays only from the reports of a new epoch
		m.primary.advance()
	}

	// A provisional group can lose its quorum too. It is then replaced after the same wait.
	g := m.primary
	latest := m.retired
	if m.provisional != nil {
		g = m.provisional
		latest = m.provisional.config.Chain
		g.advance()
	}
	if g.hasQuorum || !m.stranded() {
		return
	}
	if !g.mustShareCopies() && (m.leaving || !m.passed(g.giveUpAt())) {
		return
	}

	c := m.firstConfig(Chain{Rank: latest.Rank + 1}, nil)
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
		_, h := g.primary.reach(m.ID) // if it answers but not in this group, it is as good as dead
		return m.votes() && h == nil && m.ID != g.self.ID && !g.knownDead(m.ID)
	})
	minority := 2*g.config.count(g.reachesVoter) < g.config.voters()
	wait := g.timing.FullAfter
	if g.timing.AwaitMajority && minority && silent > 0 {
		wait = g.timing.EvictAfter
	}
	return g.quorumChanged + wait + g.load.slack() + g.primary.turn(anyPeer)
}
