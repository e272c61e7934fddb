package ownership

import "slices"

// Progress says what a node has yet to do, for readiness and logs.
type Progress struct {
	// Recovered says that the node is a voter, and knows the owners of this epoch.
	Recovered bool
	// Incoming counts the partitions that it is to own and does not own yet, and
	// Outgoing those that it has yet to hand off.
	Incoming, Outgoing int
	// Unsynced counts the partitions of this owner that have a replica out of sync.
	Unsynced int
	// Gaps counts the partitions of this owner that may lack counts.
	Gaps int
	// Returning is set while a voter that was down has yet to reconcile.
	Returning bool
	// Unreachable names the voters of the primary group that the node does not reach.
	Unreachable []string
	// Missing names the members without which quotas are refused: the voters that the node needs for a
	// quorum, or else the down members that may have the only copy of a partition.
	Missing []string
	// Merging is set while no member is missing, but counts have yet to reach their owners: those of
	// a peer in another chain, those of a member that yields, or those that a member has brought back
	// to a partition that was lost.
	Merging bool
}

// Progress describes the provisional group if there is one, and otherwise the primary.
func (m *Machine) Progress() Progress {
	g := m.primary
	var s Progress
	for i := range g.config.Members {
		member := &g.config.Members[i]
		if member.votes() && member.ID != m.self.ID && !g.reachesVoter(member) {
			s.Unreachable = append(s.Unreachable, member.Name)
		}
	}
	slices.Sort(s.Unreachable)
	s.Returning = g.config.returning()
	if g.hasLease() {
		s.Missing = g.holdersOfLostCounts()
	} else {
		s.Missing = s.Unreachable
	}
	s.Merging = len(s.Missing) == 0 && (g.seesOtherChain() || m.AwaitsYield() || g.refillsLostCounts())

	if m.provisional != nil {
		g = m.provisional
	}
	s.Recovered = g.joined() && g.recovered

	// The routes fit into the processor's cache, unlike the partitions, and probes may ask often.
	routes := g.buildRoutes()
	for i := range g.partitions {
		switch r := routes.at(i); {
		case r.Role != Owner && r.target == m.self.ID:
			s.Incoming++
		case r.Role != Owner:
		case r.target != m.self.ID:
			s.Outgoing++
		case r.unsynced:
			s.Unsynced++
		case r.Gap != Complete:
			s.Gaps++
		}
	}
	return s
}

// holdersOfLostCounts returns the sorted names of the down members that a partition without a copy waits for.
func (g *group) holdersOfLostCounts() (names []string) {
	for _, m := range g.config.Members {
		if m.Status == Down && m.Removed <= g.latestLoss {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// refillsLostCounts reports whether a partition that had no copy is still collecting strays. A node does
// not see the gaps of other owners, but a member counts as returning until its strays have been merged.
func (g *group) refillsLostCounts() bool {
	if g.latestLoss == 0 {
		return false
	}
	isLost := func(p partition) bool { return p.Role == Owner && p.Gap == AllLost }
	return g.config.returning() || slices.ContainsFunc(g.partitions, isLost)
}

// seesOtherChain reports whether a reachable peer is in another chain than this node.
func (g *group) seesOtherChain() bool {
	return slices.ContainsFunc(g.peers, func(p *peer) bool {
		return p.reachable && p.version.Epoch > 0 && p.version.Chain != g.config.Chain
	})
}
