package ownership

import (
	"slices"
	"time"
)

// Guests and newcomers are orphans when all voters that count have disks, and are gone. They keep the ordinary
// counters in a provisional group, and refuse conserved limits. If no disk returns, they succeed the chain.

// RestartWait is how long a member with a disk that has stopped in order may take to start again, before
// the nodes without one go on by themselves.
const RestartWait = 30 * time.Second

// orphaned reports whether this node is an orphan. It is none while it reaches any node with a disk: that one
// may know that the missing disks have durable counts, and would count them from zero in a successor.
func (g *group) orphaned() bool {
	if g.scope != Primary || g.hasDisk || g.noGuests || g.hasQuorum || g.config.Epoch == 0 {
		return false
	}
	countsWithoutDisk := func(m *Member) bool { return m.inQuorum() && m.Diskless() }
	isDiskHere := func(p *peer) bool { return p.reachable && !p.Diskless() }
	return g.config.count(countsWithoutDisk) == 0 && !slices.ContainsFunc(g.peers, isDiskHere)
}

// disksHaveStopped reports whether all members with a disk have stopped in order, or were given up by an operator.
func (g *group) disksHaveStopped() bool {
	mayRun := func(m *Member) bool { return m.remainsWithDisk() && !slices.Contains(g.members.Stopped, m.ID) }
	return g.config.count(mayRun) == 0
}

// orphanWait is how long an orphan waits for the disks.
func (g *group) orphanWait() time.Duration {
	if g.disksHaveStopped() {
		return min(RestartWait, g.timing.EvictAfter)
	}
	return g.timing.EvictAfter
}

// mustShareCopies reports whether this guest should found a provisional group at once, because it may have the
// only copy of the counters. If the owner is merely silent, that may be a network split, and the usual wait applies.
func (g *group) mustShareCopies() bool {
	if !g.config.IsGuest(g.self.ID) || !g.orphaned() {
		return false
	}
	mayRun := func(m *Member) bool { return m.inQuorum() && !g.knownDead(m.ID) }
	return g.leaving || g.disksHaveStopped() || g.config.count(mayRun) == 0
}
