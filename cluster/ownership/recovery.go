package ownership

import (
	"cmp"
	"slices"
)

// restartHoldings carries the partitions into a new epoch and reports them.
func (g *group) restartHoldings(old *Config) {
	g.holdings = holdings{partitions: g.partitions, reports: make(map[ID]Report), routes: g.routes}
	g.routes.invalidateAll()
	g.requestRing()

	joined := g.joined()
	before := old.Member(g.self.ID)
	// Release 0.7 drops the flag of a guest from the configuration, without admitting the member again.
	wasGuest := old.IsGuest(g.self.ID) && !g.config.IsGuest(g.self.ID)
	report := Report{Copies: make([]ReportedCopy, 0, g.usualCopies(old))}
	for i := range g.partitions {
		p := &g.partitions[i]
		p.offers = nil
		p.dropFor = 0

		// A copy is current if the node has been a voter ever since it got the copy.
		wasCurrent := before.votes() && p.Span == Span{Chain: old.Chain, Since: before.Since}
		if wasCurrent && p.Gap != AllLost {
			p.completeIn = old.Version
		}
		if p.Role == Replica && (old.IsGuest(g.self.ID) || g.config.IsGuest(g.self.ID)) {
			// The owner sends a guest no durable writes, so this copy must not stand in for one that has them.
			p.completeIn = Version{}
			p.coverage = Coverage{}
		}
		if old.Chain != g.config.Chain {
			// The epochs of different chains cannot be compared.
			p.coverage = Coverage{}
			p.strayCoverage = Coverage{}
		}

		if p.Role == Owner && (!joined || p.Span != g.span()) {
			// This node has been removed, even if it is back already. Another may own the partition now.
			p.Role = Replica
			p.replicas = nil
			p.deposed = g.scope == Primary
		}
		if joined && p.Role != None && (p.Span != g.span() || (wasGuest && p.Role == Replica)) {
			// The owners did not wait for this node while it was down, so the copy has missed writes.
			g.demoteToStray(i)
		}
		if joined && p.Role != None {
			p.coverage.extend(p.Gap, g.config.Epoch)
		}
		g.reviewReplicas(p, old)

		if p.Role != None {
			report.Copies = append(report.Copies, p.reported())
		}
		if p.stray != nil {
			report.Strays = append(report.Strays, *p.stray)
		}
	}

	if !joined {
		return
	}
	for _, m := range g.config.Members {
		if m.votes() {
			g.send(m.Process, report)
		}
	}
	g.replicateAll()
}

// usualCopies estimates how many copies a voter of c has: its part of all owners and standbys, and some more.
func (g *group) usualCopies(c *Config) int { return 3 * len(g.partitions) / max(c.voters(), 3) }

func (c *Copy) reported() ReportedCopy {
	return ReportedCopy{Partition: c.Partition, Term: c.Term, GapEpoch: c.GapEpoch, Records: c.Records, Role: c.Role, Gap: c.Gap}
}

// demoteToStray merges the copy of partition i into its stray, when this node is admitted again.
func (g *group) demoteToStray(i int) {
	p := &g.partitions[i]
	sameChain := p.Span.Chain == g.config.Chain

	// If this node was evicted, the owners have closed their gaps without its counts.
	evicted := !g.config.Member(g.self.ID).reserved()
	foreign := p.deposed || !sameChain || evicted

	p.strayDeposed = p.deposed && p.stray == nil && sameChain
	p.stray = p.AsStray(foreign).With(p.stray)
	p.strayCoverage.merge(p.coverage)

	p.Copy = Copy{}
	p.deposed = false
	g.apply(OpDemote, i)
}

func (g *group) receiveReport(from ID, r Report) {
	invalidCopy := func(c ReportedCopy) bool { return !g.valid(c.Partition) }
	invalidStray := func(s Stray) bool { return !g.valid(s.Partition) }
	if slices.ContainsFunc(r.Copies, invalidCopy) || slices.ContainsFunc(r.Strays, invalidStray) {
		return
	}
	g.reports[from] = r

	// An owner keeps its partition in recovery, so calls can go there before all reports are in.
	for _, c := range r.Copies {
		if c.Role == Owner {
			g.noteOwner(c.Partition, from)
		}
	}

	justRecovered := g.recoverPartitions()
	if justRecovered {
		g.replicateAll()
	}
}

// claim is one voter's copy or stray of a partition. A stray has the role None.
type claim struct {
	*ReportedCopy
	holder ID
	// freshness orders the copies of one term. Each should have every confirmed write, but a disk that
	// was restored from a snapshot does not.
	freshness uint64
}

// better orders claims: an owner, then the replica with the least loss, the latest term and the
// most records, then a stray.
func (c claim) better(o claim) bool {
	if o.holder == 0 {
		return true
	}
	order := cmp.Or(
		cmp.Compare(c.Role, o.Role),
		cmp.Compare(o.Gap, c.Gap),
		cmp.Compare(c.Term, o.Term),
		cmp.Compare(c.freshness, o.freshness),
		cmp.Compare(o.holder, c.holder), // so that all voters break a tie alike
	)
	return order > 0
}

// recoverPartitions gives every partition an owner, once all voters have reported.
// Each voter finds the same result, so none has to announce it. It reports whether this call did that.
func (g *group) recoverPartitions() (done bool) {
	if g.recovered || !g.placed || len(g.reports) < g.config.voters() {
		return false
	}

	best := g.bestClaims()
	g.doubtOldDisks(best)
	g.latestLoss = g.latestLossAmong(best)

	takenOver := make([]bool, len(g.partitions))
	for i, c := range best {
		p := &g.partitions[i]
		g.noteOwner(i, cmp.Or(c.holder, p.target))
		if p.owner != g.self.ID || c.Role == Owner {
			continue
		}

		// This node becomes the owner.
		term := recoveryTerm(g.config.Epoch)
		if c.Role == Replica {
			p.GapEpoch = cmp.Or(c.GapEpoch, g.config.Epoch)
			g.setCopy(OpLabel, i, Owner, term, c.Gap)
		} else {
			p.GapEpoch = g.config.Epoch
			p.coverage = Coverage{}
			g.setCopy(OpOpen, i, Owner, term, AllLost)
		}
		p.replicas = nil
		takenOver[i] = true
	}

	for _, m := range g.config.Members {
		report := g.reports[m.ID]
		for _, c := range report.Copies {
			// A later recovery could pick any of the other copies, so they must get every write. An old
			// disk can even bring back a copy that its owner has had dropped.
			p := &g.partitions[c.Partition]
			cameBack := p.Role == Owner && c.fromDisk() && p.replica(m.ID) == nil
			if (takenOver[c.Partition] || cameBack) && m.ID != g.self.ID {
				p.replicas = append(p.replicas, replica{id: m.ID, state: stale})
				g.routes.invalidate(c.Partition)
			}
		}
		for _, s := range report.Strays {
			if p := &g.partitions[s.Partition]; p.target == g.self.ID {
				p.offers = append(p.offers, offer{holder: m.ID, foreign: s.Foreign})
			}
		}
	}

	g.recovered = true
	clear(g.reports)
	return true
}

// bestClaims returns the best claim in the reports for each partition. Its holder is 0 if there is none.
func (g *group) bestClaims() []claim {
	unclaimed := claim{ReportedCopy: new(ReportedCopy)}
	best := slices.Repeat([]claim{unclaimed}, len(g.partitions))
	consider := func(c claim) {
		if c.better(best[c.Partition]) {
			best[c.Partition] = c
		}
	}
	for _, m := range g.config.Members {
		report := g.reports[m.ID]
		for i := range report.Copies {
			c := &report.Copies[i]
			if m.Guest && c.Role == Replica {
				continue // it lacks the durable counts
			}
			consider(claim{ReportedCopy: c, holder: m.ID, freshness: freshnessOf(c)})
		}
		for _, s := range report.Strays {
			consider(claim{ReportedCopy: &ReportedCopy{Partition: s.Partition, Term: s.Term}, holder: m.ID})
		}
	}
	return best
}

// latestLossAmong returns holdings.latestLoss.
func (g *group) latestLossAmong(best []claim) (epoch uint64) {
	for _, c := range best {
		if c.Role == None || c.Gap == AllLost {
			// A gap without an epoch begins in this one.
			epoch = max(epoch, cmp.Or(c.GapEpoch, g.config.Epoch))
		}
	}
	return epoch
}

// noteOwner records the latest known owner of partition i.
func (g *group) noteOwner(i int, owner ID) {
	if p := &g.partitions[i]; p.owner != owner {
		p.owner = owner
		g.routes.invalidate(i)
	}
}

// offer is a stray that the target has yet to deal with.
type offer struct {
	holder  ID
	foreign bool
	state   offerState
}

type offerState uint8

const (
	offered offerState = iota
	fetching
	merged // or not needed
)

// collectStrays fetches the strays that an owner needs, and then narrows its gap.
func (g *group) collectStrays(i int) {
	p := &g.partitions[i]
	for j := range p.offers {
		switch o := &p.offers[j]; {
		case o.state != offered:
		case o.foreign || p.Gap != Complete:
			o.state = fetching
			g.stream(o.holder, Fetch{Partition: i, IntactSince: p.intactSince()})
		default:
			o.state = merged // a complete copy has all that this stray has
		}
	}

	if p.Gap == Complete || p.fetching() {
		return
	}
	coverage := p.coverage
	if g.doubtEnd != 0 {
		coverage = Coverage{} // an old disk claims writes that it does not have
	}
	if gap := g.remainingGap(p, coverage); gap < p.Gap {
		g.setCopy(OpLabel, i, Owner, p.Term, gap)
		p.resync()
	}
}

// remainingGap returns the gap that down members could still fill. A member that went down
// after the gap began has nothing for it, and neither has one that was already down when the
// merged strays were current.
func (g *group) remainingGap(p *partition, coverage Coverage) Gap {
	for gap := range p.Gap {
		couldFill := func(m *Member) bool {
			if gap == MemoryLost && m.Diskless() && g.needsDisks() {
				return false // only durable counts matter here, and quotas must not wait for this member
			}
			return m.Status == Down && m.Removed <= p.GapEpoch && !m.downBy(coverage[gap])
		}
		if g.config.count(couldFill) == 0 {
			return gap
		}
	}
	return p.Gap
}

func (p *partition) fetching() bool {
	return slices.ContainsFunc(p.offers, func(o offer) bool { return o.state != merged })
}

func (g *group) receiveMerge(from ID, m Merge) {
	p := &g.partitions[m.Partition]
	j := slices.IndexFunc(p.offers, func(o offer) bool { return o.holder == from && o.state == fetching })
	if j < 0 {
		return
	}

	p.offers[j].state = merged
	p.coverage.merge(m.Coverage)
	g.apply(OpMerge, m.Partition)
	p.resync() // the replicas lack the merged counts
}

// releaseStrays lets the holders discard their strays, once all are merged. The replicas must be in
// sync, or a crash of this owner would lose the merged counts.
func (g *group) releaseStrays(i int) {
	if p := &g.partitions[i]; !p.fetching() {
		for _, o := range p.offers {
			g.stream(o.holder, Discard{Partition: i})
		}
		p.offers = nil
	}
}

func (g *group) receiveDiscard(from ID, i int) {
	if g.keepsCountsFrom(from) {
		return // the next epoch offers the stray to a member with a disk
	}

	// If this node wants a new epoch, the stray may have gained counters since the owner fetched it.
	if p := &g.partitions[i]; p.stray != nil && !g.wantsEpoch {
		g.discardStray(i)
	}
}
