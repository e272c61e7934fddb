package ownership

// Stranded returns the partitions of a scope whose counters may end with this process if it exits now.
func (m *Machine) Stranded(s Scope) (partitions []int) {
	g := m.group(s)
	if g == nil {
		return nil
	}
	for i := range g.partitions {
		if g.stranded(&g.partitions[i]) {
			partitions = append(partitions, i)
		}
	}
	return partitions
}

func (g *group) stranded(p *partition) bool {
	switch {
	case p.stray != nil:
		return true // its owner has not merged it
	case p.Role == Replica:
		// An owner that stops too answers for the partition itself. Only it knows the other replicas.
		return p.owner == g.self.ID || !g.mayRunAsVoter(p.owner)
	case p.Role == Owner:
		for _, r := range p.replicas {
			if r.state == synced && g.stays(r.id) {
				return false
			}
		}
		return true
	}
	return false
}

func (g *group) mayRunAsVoter(id ID) bool { return g.config.Member(id).votes() && !g.knownDead(id) }

// stays reports whether a voter will keep its copies for now. A slow one has the status Leaving too,
// but was not told to leave.
func (g *group) stays(id ID) bool {
	if !g.mayRunAsVoter(id) {
		return false
	}
	_, health := g.reach(id)
	rests := health != nil && !health.is(WantsLeave)
	return g.config.Member(id).isActive() || rests
}
