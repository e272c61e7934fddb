package ownership

import "slices"

// A node with an empty directory under a member's name may be a replacement, or the same node without
// its volume. A member that stays down may be gone, or waiting for its volume. The cluster cannot tell,
// so it never gives up the only copy of a durable count by itself: quotas wait for it, or for an operator.

// mayStoreCounts reports whether a member may have durable counts on a disk. A placeholder is not
// known to have one.
func (m *Machine) mayStoreCounts(i Identity) bool {
	isPlaceholder := i.Instance == 0
	return (m.keepsDurable || m.heardDurable) && !i.Diskless() && !isPlaceholder
}

// noteDurable updates heardDurable. Without it, a voter that has no durable limits of its own would evict
// the last disk with the counts.
func (g *group) noteDurable() {
	stores := func(m *Member) bool { return m.remains() && g.storageOf(m.ID) == StoresDurable }
	switch {
	case g.config.count(stores) > 0:
		g.heardDurable = true
	case g.heardDurable && g.Vacant():
		g.heardDurable = false
	}
}

// mayHaveOnlyCopy reports whether a gap may need the disk of m, which is down or about to be.
func (g *group) mayHaveOnlyCopy(m *Member) bool {
	if m.Guest {
		return g.gapAwaitsGuest(m)
	}
	if g.scope != Primary || !g.mayStoreCounts(m.Identity) {
		return false
	}
	if g.config.Member(m.ID).votes() || !g.recovered {
		return true // only the reports of an epoch without it show what is missing
	}
	// The copies that are left may be complete, but only in the memory of members that had yet to yield.
	onlyInMemory := !g.config.hasDiskVoter()
	return onlyInMemory || m.Removed <= g.latestLoss
}

// hasEveryPartition reports whether this node has all durable counts, provided that its copies are current.
func (g *group) hasEveryPartition() bool {
	for i := range g.partitions {
		if p := &g.partitions[i]; p.Role == None || p.Gap == AllLost {
			return false
		}
	}
	return !g.config.IsGuest(g.self.ID)
}

// await adds the members that c lacks as down since its first epoch, which keeps gaps open.
func (m *Machine) await(c *Config, members []Identity) {
	for _, i := range members {
		replaced := c.named(i.Name) != nil
		if c.Member(i.ID) == nil && (!replaced || m.mayStoreCounts(i)) {
			c.add(Member{Identity: i, Status: Down, Since: firstEpoch, Removed: firstEpoch, Replaced: replaced})
		}
	}
}

// startedWithoutCounts reports whether c is the cluster of a lone newcomer or of nodes without
// disks, while this node remembers other members that have the durable counts. Joining that cluster would
// count every quota from zero.
func (g *group) startedWithoutCounts(c *Config) bool {
	if g.scope != Primary || g.config.Epoch > 0 {
		return false
	}
	if !c.Lone() && c.hasDiskVoter() {
		return false
	}
	isListed := func(i Identity) bool { return c.Member(i.ID) != nil }
	continues := g.hasLeft(c.Chain) || c.Chain.Forced() || slices.ContainsFunc(g.remaining, isListed)
	return !continues && slices.ContainsFunc(g.remaining, g.mayStoreCounts)
}
