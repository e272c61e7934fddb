package ownership

// A member without a disk cannot store a durable count, and its vote ends with its process. So while a
// voter with a disk has durable limits or counts, such a member yields: it leaves as if it had been told
// to, and its driver then goes on in the client role. Beside a single disk, one stays as a guest (mirror.go).

// Storage is what a node says about itself and durable counts.
type Storage uint8

const (
	// Unconcerned is said by a node with a disk but nothing durable. It also stands for a node that has said nothing yet.
	Unconcerned Storage = iota
	// StoresDurable means that the node has a disk, and durable limits or counts.
	StoresDurable
	// Yields means that the node has no disk, and leaves while a voter stores durable counts.
	Yields
)

// storage returns Health.Storage.
func (m *Machine) storage() Storage {
	switch {
	case !m.hasDisk:
		return Yields
	case m.keepsDurable:
		return StoresDurable
	}
	return Unconcerned
}

// storageOf returns what a node has said last. That holds while it is unreachable too: a member that
// stopped yielding at each lost heartbeat would be given partitions again.
func (g *group) storageOf(id ID) Storage {
	if id == g.self.ID {
		return g.storage()
	}
	if h := g.lastHealth(id); h != nil {
		return h.Storage
	}
	return Unconcerned
}

// hasVoterThat reports whether a voter of c is known to have said s.
func (g *group) hasVoterThat(s Storage, c *Config) bool {
	// This runs at every step. The test of the disk saves a large fleet the search for each peer.
	said := func(m *Member) bool { return m.votes() && m.Diskless() == (s == Yields) && g.storageOf(m.ID) == s }
	return c.count(said) > 0
}

// needsDisks reports whether only members with a disk should own this group's partitions.
func (g *group) needsDisks() bool {
	return g.scope == Primary && g.hasVoterThat(StoresDurable, g.config)
}

// yields reports whether this node is to hand off its partitions and its vote, because it has no disk.
func (g *group) yields() bool { return !g.hasDisk && (g.needsDisks() || g.config.IsGuest(g.self.ID)) }

// wantsLeave reports whether this node asks to leave the group, for either reason.
func (g *group) wantsLeave() bool { return g.leaving || g.yields() }

// mayEndYield reports whether this node yields, and has no counters in a provisional group. It can hand
// those in only as a voter, because they become strays when it has a primary lease.
func (g *group) mayEndYield() bool {
	if g.mayBecomeMirror() {
		return false
	}
	return g.yields() && g.provisional == nil
}

// keepsCountsFrom reports whether this node must not rely on a member to keep its counters. That member
// is about to yield, and until then could pass them on until they are on no disk.
func (g *group) keepsCountsFrom(id ID) bool {
	return g.scope == Primary && g.storage() == StoresDurable && g.storageOf(id) == Yields
}

// Yielded reports whether this node has no disk, and has left the partitions and the votes to members
// that have one. The machine is of no further use then, and the node should take the client role.
func (m *Machine) Yielded() bool {
	g := m.primary
	if m.leaving || !g.mayEndYield() || g.applied || !g.drained() {
		return false
	}
	me := g.config.Member(m.self.ID)
	return me == nil || (me.Status == Left && g.announced())
}

// Anew returns the machine of a new member with the given ID, in place of one that has yielded. It keeps
// what the driver has said about the node, and nothing about the cluster.
func (m *Machine) Anew(now Time, id ID) *Machine {
	next := &Machine{
		self:         m.self,
		timing:       m.timing,
		unreplicated: m.unreplicated,
		noGuests:     m.noGuests,
		maxTransfers: m.maxTransfers,
		load:         m.load,
		keepsDurable: m.keepsDurable,
		now:          now,
	}
	next.self.ID = id
	next.primary = newGroup(next, Primary, len(m.primary.partitions))
	return next
}

// AwaitsYield reports whether a member without a disk still has a vote that counts, although it is to yield,
// or if a guest may still own partitions of this node.
func (m *Machine) AwaitsYield() bool {
	g := m.primary
	if !g.needsDisks() {
		return false
	}
	isToYield := func(m *Member) bool { return m.inQuorum() && g.storageOf(m.ID) == Yields }
	return g.config.count(isToYield) > 0 || (g.hasDisk && g.config.Mirror() != nil && (!g.placed || g.awaitsPartitions()))
}

// Vacant reports whether this node is sure that members without a disk may own partitions again. A
// member with a disk that is down or silent may be the one with the durable counts.
func (m *Machine) Vacant() bool {
	g := m.primary
	unheard := func(o *Member) bool { return o.remainsWithDisk() && !g.reachesVoter(o) }
	return g.hasLease() && !g.needsDisks() && g.config.count(unheard) == 0
}

// keepDiskActive makes sure that next gives the partitions to a member that does not yield. Otherwise
// the last member with a disk would hand its counts to those without one when it stops.
func (g *group) keepDiskActive(next *Config) {
	if !g.needsDisks() || !g.hasVoterThat(Yields, next) {
		return
	}

	var chosen *Member
	for i := range next.Members {
		m := &next.Members[i]
		if !m.votes() || g.storageOf(m.ID) == Yields {
			continue
		}
		if m.isActive() {
			return
		}
		// One that is active now is preferred, so that the choice does not alternate.
		if before := g.config.Member(m.ID); chosen == nil || (before != nil && before.isActive()) {
			chosen = m
		}
	}
	if chosen != nil {
		chosen.Status = Active
	}
}

// hasRoomForYielder reports whether next can admit one more node that only hands in its strays. The
// others should stay a majority, so that quotas do not wait for such nodes if they fall silent.
func (g *group) hasRoomForYielder(next *Config, id ID) bool {
	if next.Member(id) != nil && g.hasGaps {
		// The gaps may wait for this down member, and those that were admitted before it cannot
		// reconcile their escrow and leave until the gaps have closed.
		return true
	}
	if g.allowsGuests(next) && g.lastHealth(id).says(KnowsGuests) {
		// It will be a guest. But in a large cluster, the owner's lease would depend on guests as watchers.
		return next.voters() < smallCluster
	}
	yielders := next.count(func(m *Member) bool { return m.inQuorum() && g.storageOf(m.ID) == Yields })
	others := next.count((*Member).inQuorum) - yielders
	return yielders == 0 || yielders+1 < others
}

// prevailsByDisks reports whether c, which stores durable counts, wins over other whatever their age
// and size. If its nodes joined a chain without disks, quotas would count from zero there.
func (c *Config) prevailsByDisks(working bool, other *Config) bool {
	if !working {
		// c may be out of date: the counts may have moved on to a disk that is down in other.
		waitsForDisk := other.Chain.Follows(c.Chain) && other.count((*Member).remainsWithDisk) > 0
		return !other.hasDiskVoter() && !waitsForDisk
	}

	// The chain that c has succeeded may still list disks that count in c now. So may another
	// successor of that chain, which a stalled node has started late.
	mayBeStale := c.Chain.Follows(other.Chain) || c.Chain.isSiblingOf(other.Chain)
	countsInOther := func(m *Member) bool {
		hasMoved := mayBeStale && c.Member(m.ID).votes()
		return m.votes() && !m.Diskless() && !hasMoved
	}
	return other.count(countsInOther) == 0
}

// storesDurable reports whether the chain of c has durable counts, going by what one of its nodes says.
// That node need not be a member: it may have left, and be waiting for the disks that took its counts.
func storesDurable(said Storage, c *Config) bool {
	return said == StoresDurable && c.count((*Member).remainsWithDisk) > 0
}

// chooseByDisks decides between this node's chain and that of m, if only one stores durable counts.
// sender is nil unless m is a heartbeat.
func (g *group) chooseByDisks(m *Message, sender *Health) (adopt, decided bool) {
	if g.orphaned() && (m.Config.Chain.Follows(g.config.Chain) || m.Config.Chain.Rank > g.config.Chain.Rank) {
		return false, false // another orphan has given up the disks
	}

	mineStores := g.needsDisks() || storesDurable(g.storage(), g.config)
	if mineStores && g.config.prevailsByDisks(g.hasQuorum, m.Config) {
		return false, true
	}

	theirsStores := sender != nil && storesDurable(sender.Storage, m.Config)
	if theirsStores && m.Config.prevailsByDisks(sender.is(HasLease), g.config) {
		return true, true
	}
	return false, false
}
