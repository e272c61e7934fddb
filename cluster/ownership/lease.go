package ownership

import (
	"slices"
	"time"
)

// leases is a node's state as the holder of a lease and as a grantor. One lease
// covers all of a node's partitions.
type leases struct {
	// leaseEnd is until when a quorum has promised not to remove this node.
	leaseEnd Time
	// holdoffEnd is when Config.Holdoff is over.
	holdoffEnd Time
}

// grants are the ends of the grants between this node and one peer.
type grants struct {
	requested Time // of the grant that the peer asked for last
	given     Time // of this node's grant to the peer
	received  Time // of the peer's grant to this node, in this epoch
}

// leasedUntil is when the node stops deciding, unless its leases are renewed.
func (g *group) leasedUntil() Time { return min(g.leaseEnd, g.watchedUntil()) }

func (g *group) hasLease() bool { return !g.passed(g.leasedUntil()) }

// leaseless reports whether neither this node nor a peer that it reaches has a lease.
func (g *group) leaseless() bool {
	return !g.hasLease() && !slices.ContainsFunc(g.peers, func(p *peer) bool { return p.serving })
}

// restartLeases begins the grants of the epoch that follows old.
func (g *group) restartLeases(old *Config) {
	g.holdoffEnd = g.now + g.config.Holdoff
	for _, p := range g.peers {
		p.received = 0
	}

	// A node that stays a voter keeps its lease, because the holdoff protects that in the new epoch.
	if !g.joined() || !continues(old, g.config, g.self.ID) {
		g.leaseEnd = 0
	}
}

// granting reports whether this node grants leases. It stops once its acceptance of
// the next configuration is on disk, so that the leases of this epoch run out.
func (g *group) granting() bool {
	acceptanceSaved := g.vote.Value != nil && g.saved >= g.acceptSerial
	return !acceptanceSaved && g.mayVote(g.self.Process)
}

// noteGrants records the request and the grant in a peer's latest heartbeat. A grant counts only in
// its own epoch. A request from any epoch of the chain counts, because recording it promises nothing:
// it only keeps the peer out of silentVoters.
func (g *group) noteGrants(p *peer) {
	if !p.beat.Health.is(Withdrawn) && p.version.Chain == g.config.Chain {
		p.requested = g.now + g.lease().granted()
	}
	if p.beat.Grant && p.version == g.config.Version {
		// The grant counts from when this node sent its request. Counted from now, a delayed grant
		// would last longer here than at the peer.
		p.received = max(p.received, p.beat.Echo+g.lease().usable())
	}
}

// grant answers the request in a peer's latest heartbeat. It reports whether it has granted it.
func (g *group) grant(p *peer) bool {
	requested := p.beat.Echo != 0 && !p.beat.Health.is(Withdrawn)
	if !requested || !g.granting() || g.config.voter(p.Process) == nil {
		return false
	}
	p.given = max(p.given, p.heard+g.lease().granted())
	return true
}

// renewLease extends the lease to the latest time that a quorum has granted.
func (g *group) renewLease() {
	if !g.joined() || g.resigned {
		return
	}
	if !g.granting() {
		// A node that was a quorum by itself has a lease without an end. That must run out too.
		g.leaseEnd = min(g.leaseEnd, g.now+g.lease().usable())
	}

	var buffer [smallCluster]Time
	ends := buffer[:0]
	for i := range g.config.Members {
		if end := g.grantFrom(g.config.Members[i].ID); end > g.leaseEnd {
			ends = append(ends, end)
		}
	}

	// A quorum needs half of the voters, so the search starts that far from the latest end.
	slices.Sort(ends)
	half := (g.config.count((*Member).inQuorum) + 1) / 2
	for i := len(ends) - half; i >= 0; i-- {
		grantsThatLong := func(m *Member) bool { return g.grantFrom(m.ID) >= ends[i] }
		if g.config.quorum(grantsThatLong) {
			g.leaseEnd = ends[i]
			return
		}
	}
}

// grantFrom is the end of a voter's grant to this node. A node's grant to itself
// does not expire, so one that is a quorum by itself needs no renewal.
func (g *group) grantFrom(id ID) Time {
	if id == g.self.ID && g.granting() {
		return Never
	}
	if p := g.peer(id); p != nil {
		return p.received
	}
	return 0
}

// endOfGrant is when every lease of a member that may rest on a grant of this node has expired.
func (g *group) endOfGrant(id ID) Time {
	end := g.holdoffEnd
	if id == g.self.ID {
		return max(end, g.leaseEnd)
	}
	if p := g.peer(id); p != nil {
		end = max(end, p.given)
	}
	return end
}

// silentVoters returns the voters that have exited, or have stopped asking this node for a lease.
func (g *group) silentVoters() (ids []ID) {
	awaitsHoldoff := false
	for i := range g.config.Members {
		m := &g.config.Members[i]
		if !m.votes() || m.ID == g.self.ID {
			continue
		}
		p := g.peer(m.ID)
		switch {
		case g.exited(m.ID):
			ids = append(ids, m.ID)
		case p != nil && !g.passed(p.requested+g.grace(p)):
			// It has asked lately.
		case g.passed(g.holdoffEnd):
			ids = append(ids, m.ID)
		default:
			awaitsHoldoff = true
		}
	}
	if awaitsHoldoff {
		// A new epoch for the exited voters alone would start the holdoff of the silent one again.
		return nil
	}
	return ids
}

// neededLease returns the lease duration that suits this node's round trips.
func (g *group) neededLease() time.Duration {
	slowest := g.busyRoundTrip()
	var slowestMean time.Duration
	voterLags := false
	for _, p := range g.peers {
		if p.reachable && g.config.Member(p.ID).votes() {
			slowest = max(slowest, p.roundTrip)
			slowestMean = max(slowestMean, p.delay)
			voterLags = voterLags || p.lagging
		}
		// A slow member answers quickly now and then. A lease that suited only those answers
		// would have it removed and admitted over and over.
		if p.slow && g.heardLately(p) && g.config.Member(p.ID).remains() {
			slowest = max(slowest, p.delay)
		}
	}

	voters := g.config.voters()
	if voters <= smallCluster && g.crowded() {
		voters = smallCluster + 1
	}

	// Each change takes a new epoch, so the current lease stays while it is within these bounds.
	// Overloaded nodes answer quickly now and then, so the mean must fall too before the lease shrinks.
	shortest := g.timing.lease(voters, slowest)
	longest := g.timing.lease(voters, 2*max(slowest, slowestMean))
	needed := min(max(g.lease(), shortest), longest)
	if voterLags {
		// The pauses of a throttled voter fall now on the heartbeats and now between them. A lease that
		// followed that would change every few seconds.
		needed = max(needed, g.lease())
	}
	if g.load.ShortOfCPU {
		// Round trips swing widely in an overload. A lease that followed them down would soon have to
		// grow again, and an epoch at their peak makes calls miss their deadline.
		needed = max(needed, g.lease())
		if g.health != nil {
			// A request that is withdrawn during the vote still costs an epoch, which then changes nothing.
			needed = max(needed, lease(g.health.Lease))
		}
	}
	if needed < g.lease() && g.copying() {
		// Another lease takes a new epoch, which starts the copying again. Since copying
		// lengthens round trips, a lease that followed them could keep it from ever ending.
		return g.lease().granted()
	}
	return needed.granted()
}
