package ownership

import (
	"cmp"
	"slices"
)

// restartHoldings carries the partitions into a new epoch and reports them.
func (g *group) restartHoldings(old *Config) {
	g.holdings = holdings{partitions: g.partitions, reports: make(map[ID]Report)}
	g.requestRing()
	joined := g.joined()
	before := old.Member(g.self.ID)
	var report Report
	for i := range g.partitions {
		p := &g.partitions[i]
		p.offers = nil
		p.dropFor = 0
		wasCurrent := before.votes() && p.Span == Span{old.Chain, before.Since}
		if wasCurrent && p.Gap != AllLost {
			p.completeIn = old.Version
		}
		if old.Chain != g.config.Chain {
			p.coverage = Coverage{}
			p.strayCoverage = Coverage{}
		}
		if p.Role == Owner && (!joined || p.Span != g.span()) {
			p.Role = Replica
			p.replicas = nil
			p.deposed = g.scope == Primary
		}
		if joined && p.Role != None && p.Span != g.span() {
			// Owners did not wait for this node while it was down. If it was evicted
			// too, they have stopped expecting its counts.
			foreign := p.deposed || p.Span.Chain != g.config.Chain || !g.config.Member(g.self.ID).reserved()
			p.strayDeposed = p.deposed && p.stray == nil && p.Span.Chain == g.config.Chain
			p.stray = p.AsStray(foreign).With(p.stray)
			p.strayCoverage.merge(p.coverage)
			p.Copy = Copy{}
			p.deposed = false
			g.apply(OpDemote, i)
		}
		if joined && p.Role != None {
			p.coverage.extend(p.Gap, g.config.Epoch)
		}
		g.reviewReplicas(p, old)
		if p.Role != None {
			report.Copies = append(report.Copies, p.Copy)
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

func (g *group) receiveReport(from ID, r Report) {
	if slices.ContainsFunc(r.Copies, func(c Copy) bool { return !g.valid(c.Partition) }) ||
		slices.ContainsFunc(r.Strays, func(s Stray) bool { return !g.valid(s.Partition) }) {
		return
	}
	g.reports[from] = r
	for _, c := range r.Copies {
		if c.Role == Owner && g.partitions[c.Partition].owner != from {
			g.partitions[c.Partition].owner = from
			g.routes.invalidate(c.Partition)
		}
	}
	if g.recoverPartitions() {
		g.replicateAll()
	}
}

// claim is one voter's copy or stray of a partition. A stray has the role None.
type claim struct {
	Copy
	holder ID
}

// better orders claims: an owner, then the replica with the least loss and the
// latest term, then a stray.
func (c claim) better(o claim) bool {
	return o.holder == 0 ||
		cmp.Or(cmp.Compare(c.Role, o.Role), cmp.Compare(o.Gap, c.Gap), cmp.Compare(c.Term, o.Term), cmp.Compare(o.holder, c.holder)) > 0
}

// recoverPartitions gives every partition an owner, once all voters have reported.
// Each voter finds the same result, so none has to announce it.
func (g *group) recoverPartitions() (done bool) {
	if g.recovered || !g.placed || len(g.reports) < g.config.voters() {
		return false
	}
	best := make([]claim, len(g.partitions))
	others := make([][]ID, len(g.partitions))
	consider := func(c claim) {
		if c.better(best[c.Partition]) {
			best[c.Partition] = c
		}
	}
	for _, m := range g.config.Members {
		for _, c := range g.reports[m.ID].Copies {
			consider(claim{c, m.ID})
			if m.ID != g.self.ID {
				others[c.Partition] = append(others[c.Partition], m.ID)
			}
		}
		for _, s := range g.reports[m.ID].Strays {
			consider(claim{Copy{Partition: s.Partition, Term: s.Term}, m.ID})
			if p := &g.partitions[s.Partition]; p.target == g.self.ID {
				p.offers = append(p.offers, offer{holder: m.ID, foreign: s.Foreign})
			}
		}
	}
	for i, c := range best {
		p := &g.partitions[i]
		p.owner = cmp.Or(c.holder, p.target)
		switch term := recoveryTerm(g.config.Epoch); {
		case p.owner != g.self.ID || c.Role == Owner:
			continue
		case c.Role == Replica:
			p.GapEpoch = cmp.Or(c.GapEpoch, g.config.Epoch)
			g.setCopy(OpLabel, i, Owner, term, c.Gap)
		default:
			p.GapEpoch = g.config.Epoch
			p.coverage = Coverage{}
			g.setCopy(OpOpen, i, Owner, term, AllLost)
		}
		p.replicas = staleReplicas(others[i])
	}
	g.recovered = true
	g.routes = nil
	clear(g.reports)
	return true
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
			g.stream(o.holder, Fetch{i, p.intactSince()})
		default:
			o.state = merged
		}
	}
	if p.Gap == Complete || p.fetching() {
		return
	}
	if gap := p.remainingGap(g.config); gap < p.Gap {
		g.setCopy(OpLabel, i, Owner, p.Term, gap)
		p.resync()
	}
}

// remainingGap returns the gap that down members could still fill. A member that went down
// after the gap began has nothing for it, and neither has one that was already down when the
// merged strays were current.
func (p *partition) remainingGap(c *Config) Gap {
	for gap := range p.Gap {
		if c.count(func(m *Member) bool { return m.Status == Down && m.Removed <= p.GapEpoch && !m.downBy(p.coverage[gap]) }) == 0 {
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
	if j := slices.IndexFunc(p.offers, func(o offer) bool { return o.holder == from && o.state == fetching }); j >= 0 {
		p.offers[j].state = merged
		p.coverage.merge(m.Coverage)
		g.apply(OpMerge, m.Partition)
		p.resync()
	}
}

// releaseStrays is for an owner whose replicas have all that it has merged.
func (g *group) releaseStrays(i int) {
	if p := &g.partitions[i]; !p.fetching() {
		for _, o := range p.offers {
			g.stream(o.holder, Discard{i})
		}
		p.offers = nil
	}
}

func (g *group) receiveDiscard(i int) {
	if p := &g.partitions[i]; p.stray != nil && !g.wantsEpoch {
		g.discardStray(i)
	}
}
