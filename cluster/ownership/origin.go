package ownership

// A merge keeps the higher count, so merging an old copy would undo the refunds, resets and releases
// since. A stray therefore remembers where it came from. An owner that has lost nothing since then
// gets only the counters that the stray's holder has changed while it was apart from the cluster.

// AsStray returns the header of the stray that c becomes.
func (c Copy) AsStray(foreign bool) Stray {
	origin := Version{Chain: c.Span.Chain, Epoch: epochOfTerm(c.Term)}
	return Stray{Partition: c.Partition, Term: c.Term, Foreign: foreign, Origin: origin}
}

// With returns the header for the merged counters of s and other, which may be nil.
func (s Stray) With(other *Stray) *Stray {
	if other == nil {
		return &s
	}
	s.Term = max(s.Term, other.Term)
	s.Foreign = s.Foreign || other.Foreign
	s.Origin.Epoch = min(s.Origin.Epoch, other.Origin.Epoch)
	if s.Origin.Chain != other.Origin.Chain {
		s.Origin = Version{}
	}
	return &s
}

// hasCountsFromOutside reports whether the copy or the stray is known to come from another chain than c.
func (p *partition) hasCountsFromOutside(c Chain) bool {
	isOther := func(from Chain) bool { return from != c && from != Chain{} }
	return (p.Role != None && isOther(p.Span.Chain)) || (p.stray != nil && isOther(p.stray.Origin.Chain))
}

// BringsCounts reports whether the node has left another chain, and the owner of a partition has yet to
// merge what the node had of it there.
func (a *Authority) BringsCounts(partition int) bool {
	return a.primary.routes.at(partition).ofOtherChain && a.Unmerged(partition)
}

// intactSince returns Fetch.IntactSince.
func (p *partition) intactSince() uint64 {
	if p.Gap != Complete {
		return 0
	}
	return p.GapEpoch
}

// answerFetch says which of a stray's counters the driver must send.
func (g *group) answerFetch(f Fetch) Merge {
	p := &g.partitions[f.Partition]
	merge := Merge{Partition: f.Partition, Coverage: p.strayCoverage}
	switch {
	case !g.superseded(f):
		// The owner may lack any of them.
	case p.strayDeposed:
		// The owner can lack only what this node admitted just before its removal.
		merge.OwnedIn = p.stray.Term
	default:
		merge.OnlyChanges = true
	}
	return merge
}

// superseded reports whether the sender of f has a later state of the copy that the stray came from.
func (g *group) superseded(f Fetch) bool {
	stray := g.partitions[f.Partition].stray
	if stray == nil || f.IntactSince == 0 || g.scope != Primary {
		return false
	}
	origin := stray.Origin
	if origin.Chain != g.config.Chain && origin.Chain.Follows(g.partedAt.Chain) {
		// The stray comes from a successor chain, whose counters began as copies of the chain it left.
		origin = g.partedAt
	}
	return origin.Chain == g.config.Chain && origin.Epoch >= f.IntactSince
}

// noteParting records a succession that leaves out voters which may still be running.
func (g *group) noteParting(old *Config) {
	alreadyApart := old.Chain.Follows(g.partedAt.Chain)
	if alreadyApart || g.unreplicated || !g.config.Chain.Follows(old.Chain) {
		return
	}
	mayRun := func(m *Member) bool { return m.votes() && g.config.Member(m.ID) == nil && !g.exited(m.ID) }
	if old.count(mayRun) > 0 {
		g.partedAt = old.Version
	}
}

// Apart reports whether a scope counts on copies of a cluster that may be working elsewhere. The
// driver must then remember which counters change, for [Merge.OnlyChanges].
func (a *Authority) Apart(s Scope) bool {
	if s == Provisional {
		return a.provisional != nil
	}
	return a.parted
}
