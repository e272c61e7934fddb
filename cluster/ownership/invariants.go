package ownership

import "github.com/murmurate/murmurate/internal/invariants"

// These checks cover one node. The simulator checks what must hold between nodes, such as that a
// partition has only one owner with a lease.

func (m *Machine) checkInvariants() {
	if m.resigned || m.departed {
		invariants.Check(m.leaving, "Machine: a node that has resigned or departed is leaving")
	}
	invariants.Check(m.hasDisk || m.written == 0, "Machine: a node without a disk saves no state")

	var me Member
	if listed := m.primary.config.Member(m.self.ID); listed != nil {
		me = *listed
	}
	invariants.Check(m.escrow.limit <= me.Escrow, "Machine: the escrow is at most that in the configuration")
	invariants.Check(!m.escrow.covered || me.reserved(), "Machine: covered escrow is reserved")

	m.primary.checkInvariants()
	if g := m.provisional; g != nil {
		invariants.Check(!m.unreplicated, "Machine: a provisional group needs standbys")
		invariants.Check(m.primary.config.Epoch > 0, "Machine: a provisional group needs a known cluster")
		invariants.Check(g.config.Chain.compare(m.retired) > 0, "Machine: the provisional chain is not retired")
		g.checkInvariants()
	}
}

// checkInvariants must not call passed or hasLease, which change Output.Wake.
func (g *group) checkInvariants() {
	for i := 1; i < len(g.peers); i++ {
		invariants.Check(g.peers[i-1].ID < g.peers[i].ID, "group: the peers are sorted by ID")
	}

	if g.leaseEnd != 0 {
		invariants.Check(g.joined() && !g.resigned, "group: only a voter that has not resigned has a lease")
	}

	if g.preparing != nil {
		g.checkProposal(g.preparing)
	}
	for _, p := range g.proposed {
		g.checkProposal(p)
	}
	if a := g.heldAcceptance; a != nil {
		isLatest := g.vote.Value != nil && a.body == Accepted{Ballot: g.vote.Accepted}
		invariants.Check(isLatest, "group: a held acceptance is that of the accepted value")
	}

	invariants.Check(g.placed || !g.recovered, "group: recovery follows placement")
	invariants.Check(len(g.watches) == 0 || len(g.watches) == watchersEach, "group: a node watches all neighbors or none")

	// Checking every route at every step would take too long.
	if len(g.routes.invalid) == 0 && !g.routes.allInvalid {
		i := int(mix(uint64(g.now)) % uint64(len(g.partitions)))
		invariants.Check(g.routeOf(i) == g.routes.table.at(i), "routeCache: a route that was not invalidated is up to date")
	}
}

func (g *group) checkProposal(p *proposal) {
	invariants.Check(p.ballot.Proposer == g.self.Process, "group: the proposal belongs to this process")
	invariants.Check(p.ballot.Round <= g.round, "group: the proposal's round is at most the highest seen")
}

func (g *group) checkPartition(i int) {
	p := &g.partitions[i]
	if p.stray != nil {
		invariants.Check(p.stray.Partition == i, "partition: the stray has the partition's number")
	}
	if p.Role == None {
		invariants.Check(p.Copy == Copy{}, "partition: a node without a copy has the zero Copy")
		return
	}

	invariants.Check(p.Partition == i, "partition: the copy has the partition's number")
	if p.Role == Owner {
		invariants.Check(g.joined() && p.Span == g.span(), "partition: an owner has been a voter since it got its copy")
	}
}
