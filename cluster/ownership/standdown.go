package ownership

import "slices"

// A voter whose disk is broken stands down: it stops asking for its lease, is removed like a silent
// member, and stays out until its disk works. It cannot hand its partitions off instead, because its
// disk would go on listing them as complete copies. A removal turns those into strays.

// DiskState says whether a node can write. As an event, it replaces the previous state.
type DiskState uint8

const (
	// DiskWorks is the initial state, and that of a node without a disk.
	DiskWorks DiskState = iota
	// DiskSuspect means that a write has just failed or is overdue. The node keeps its duties,
	// but does not join, and no other node relies on it to take over.
	DiskSuspect
	// DiskBroken means that writes have failed or hung for seconds.
	DiskBroken
)

// standsDown reports whether this voter asks to be removed because of its disk.
func (g *group) standsDown() bool {
	if g.disk != DiskBroken || !g.needsDisk() || !g.joined() || !g.recovered {
		return false
	}

	// This node cannot save a vote, so the others must be able to remove it by themselves.
	if !g.config.quorum(g.canTakeOver) {
		return false
	}

	// A node that was admitted only to hand in its strays must stay until it has; see staysOut.
	me := g.config.Member(g.self.ID)
	handsInStrays := me.Status == Leaving && (me.reserved() || g.leaving) && !g.hasCopies()
	if handsInStrays {
		return false
	}

	// Two voters that went together could take both copies of a partition with them.
	anotherGoesFirst := g.anyVoter(func(m *Member, h *Health) bool {
		return m.ID < g.self.ID && h.Disk == DiskBroken && (m.Status == Active || h.is(Withdrawn))
	})
	return !anotherGoesFirst && g.copiedElsewhere()
}

// needsDisk reports whether this group does better without a node that cannot write.
func (g *group) needsDisk() bool { return g.scope == Primary && !g.unreplicated }

// canTakeOver reports whether m is another voter that this node reaches, and whose disk works.
func (g *group) canTakeOver(m *Member) bool {
	h := g.currentHealth(m)
	return m.ID != g.self.ID && !m.Diskless() && h != nil && h.Disk == DiskWorks
}

func (g *group) hasCopies() bool {
	for i := range g.partitions {
		if g.partitions[i].Role != None {
			return true
		}
	}
	return false
}

// copiedElsewhere reports whether the replicas of this node's partitions have acknowledged
// their snapshots, as far as their own disks allow that.
func (g *group) copiedElsewhere() bool {
	for i := range g.partitions {
		for _, r := range g.partitions[i].replicas {
			if r.state != synced && g.canTakeOver(g.config.Member(r.id)) {
				return false
			}
		}
	}
	return true
}

// staysOut reports whether this node does not ask to be admitted because of its disk. It does ask
// if it must hand in its strays: in order to leave, or because a gap waits for it. It is then
// admitted as Leaving, so that it is given no partition.
func (g *group) staysOut() bool {
	if g.disk == DiskWorks || !g.needsDisk() {
		return false
	}
	me := g.config.Member(g.self.ID)
	if me == nil || me.Status != Down {
		// A newcomer stays out. A voter that has restarted is still in the cluster.
		return !me.votes()
	}

	awaited := g.anyVoter(func(_ *Member, h *Health) bool { return h.GapEpoch >= me.Removed })
	if !awaited && !g.leaving {
		return true
	}

	// This node cannot save a vote, so the others must still be a quorum after admitting it.
	withMe := &Config{Members: slices.Clone(g.config.Members)}
	withMe.Member(me.ID).Status = Leaving
	return !withMe.quorum(g.canTakeOver)
}

// latestGap returns Health.GapEpoch.
func (g *group) latestGap() (epoch uint64) {
	cannotWrite := func(p *peer) bool { return p.reachable && p.beat.Health.Disk != DiskWorks }
	if !g.hasGaps || !slices.ContainsFunc(g.peers, cannotWrite) {
		return 0
	}
	for i := range g.partitions {
		if p := &g.partitions[i]; p.Role == Owner && p.Gap != Complete {
			epoch = max(epoch, p.GapEpoch)
		}
	}
	return epoch
}

// testDiskWith writes to this node's disk when a peer's begins to fail. Disks often fill up together,
// and an idle node would otherwise offer to take over without knowing that it cannot.
func (g *group) testDiskWith(before, after *Health) {
	begins := before != nil && before.Disk == DiskWorks && after.Disk != DiskWorks
	if begins && g.joined() {
		g.save()
	}
}
