package ownership

import (
	"cmp"
)

// Authority says how this node handles each partition. It is immutable and safe
// for concurrent use, and its lease expires without a step of the machine.
type Authority struct {
	primary      view
	provisional  *view
	escrow       escrow
	departure    Departure
	unreplicated bool
	exactUntil   Time
	// stoodDown is set while the node is no voter and its disk is broken.
	stoodDown bool
	// yields is set while the node hands its partitions to members with a disk.
	yields bool
	// parted is Apart(Primary).
	parted bool
}

// view is an Authority's picture of one group.
type view struct {
	scope     Scope
	self      Process
	config    *Config
	routes    routeTable
	leaseEnd  Time
	joined    bool
	reachable []ID
	// recovering is set while the owners of this epoch are about to become known.
	recovering bool
	// stalled is [Authority.Stalled].
	stalled bool
	// cutOffAt is since when the node has reached no quorum, or Never.
	cutOffAt Time
	side     *side // nil with a quorum
	// returning is set while a voter that was down has yet to hand in its strays.
	returning bool
	// share is this node's fraction of an available limit: 1/N for N members that may be alive, and
	// at most half. votersShare is the fraction of all voters together. Both are 0 on a non-member.
	share, votersShare Fraction
}

// Authority returns a snapshot of what the node may decide after the steps so far.
func (m *Machine) Authority() *Authority {
	a := &Authority{
		primary:      m.primary.view(),
		escrow:       m.escrow,
		departure:    m.primary.departure(),
		unreplicated: m.unreplicated,
		yields:       m.primary.yields(),
		parted:       m.primary.config.Chain.Follows(m.partedAt.Chain),
	}
	if m.primary.saidDrained {
		// The voters may have let this node go without reserving its escrow. A snapshot that was
		// under way can still bring it a copy, on which it would spend that escrow.
		a.escrow.limit = 0
	}
	a.stoodDown = m.disk == DiskBroken && !a.primary.joined

	if g := m.provisional; g != nil {
		a.provisional = new(g.view())
		a.departure = g.departure()
	} else if !m.primary.hasGaps && !m.primary.config.has(Down) {
		a.exactUntil = a.primary.leaseEnd
	}
	return a
}

// ExactUntil returns the time before which the node decides available limits in full
// for every partition that it owns in the primary scope, so that it need not call Decide.
func (a *Authority) ExactUntil() Time { return a.exactUntil }

// HasLease reports whether the node has a lease in a scope.
func (a *Authority) HasLease(s Scope, now Time) bool {
	v := a.view(s)
	return v != nil && now < v.leaseEnd
}

// AwaitsLease reports whether the node reaches a quorum, but has no lease. It refers to the same group
// as [Authority.CutOffAt].
func (a *Authority) AwaitsLease(now Time) bool {
	v := cmp.Or(a.provisional, &a.primary)
	return v.cutOffAt == Never && now >= v.leaseEnd
}

// Reachable returns the peers with which heartbeats pass both ways, in order. The caller must
// not change the slice.
func (a *Authority) Reachable() []ID { return a.primary.reachable }

// CutOffAt returns when the node lost contact with a quorum, or Never if it reaches one. It refers
// to the provisional group if there is one, and otherwise to the primary.
func (a *Authority) CutOffAt() Time { return cmp.Or(a.provisional, &a.primary).cutOffAt }

// IsVoter reports whether this process is a voter in one of the scopes.
func (a *Authority) IsVoter() bool {
	return a.primary.joined || (a.provisional != nil && a.provisional.joined)
}

// Yields reports whether the node is leaving its partitions and its vote to members with a disk.
func (a *Authority) Yields() bool { return a.yields }

// Votes reports whether exactly that process is a voter in one of the scopes.
func (a *Authority) Votes(p Process) bool {
	return a.primary.config.voter(p) != nil || (a.provisional != nil && a.provisional.config.voter(p) != nil)
}

// Unmerged reports whether the node has counters of a partition that its owner has yet to
// merge. Pending usage must wait for that, because a merge keeps only the higher count.
func (a *Authority) Unmerged(partition int) bool {
	if a.stoodDown {
		return false // no merge is coming
	}
	r := a.primary.routes.at(partition)
	willBecomeStray := r.Role != None && !a.primary.joined // when the node is admitted again
	return a.provisional == nil && (r.hasStray || willBecomeStray)
}

// Role returns the node's role for a partition.
func (a *Authority) Role(s Scope, partition int) Role {
	if v := a.view(s); v != nil {
		return v.routes.at(partition).Role
	}
	return None
}

func (g *group) view() view {
	c := g.config
	v := view{
		scope:      g.scope,
		self:       g.self.Process,
		config:     c,
		routes:     g.buildRoutes(),
		leaseEnd:   g.leasedUntil(),
		joined:     g.joined(),
		returning:  c.returning(),
		side:       g.side(),
		reachable:  make([]ID, 0, len(g.peers)),
		recovering: g.recovering(),
		stalled:    g.stalled(),
		cutOffAt:   Never,
	}
	if !g.hasQuorum {
		v.cutOffAt = g.quorumChanged
	}
	for _, p := range g.peers {
		if p.reachable {
			v.reachable = append(v.reachable, p.ID)
		}
	}

	if me := c.Member(g.self.ID); me != nil && me.Status != Left {
		// A down member may be spending its share on the other side of a network split.
		elsewhere := c.count(func(m *Member) bool {
			return m.Status == Down && !m.Replaced && (g.unreplicated || !g.knownDead(m.ID))
		})
		voters := Fraction(c.voters())
		all := voters + Fraction(elsewhere)
		v.share = min(Whole/all, Whole/2)
		v.votersShare = Whole * voters / all
	}
	return v
}

// recovering reports whether the owners of this epoch are unknown, but will be known soon.
func (g *group) recovering() bool {
	if !g.hasQuorum || g.stalled() {
		return false
	}
	if !g.placed {
		return true
	}
	// Recovery needs a report from every voter, so it cannot finish while one is unreachable.
	return g.joined() && !g.recovered && g.reachesAllVoters()
}

func (a *Authority) view(s Scope) *view {
	if s == Provisional {
		return a.provisional
	}
	return &a.primary
}

// Config returns the configuration of a scope. It is nil if the node is in no
// provisional group, and has no members if the node knows no cluster.
func (a *Authority) Config(s Scope) *Config {
	if v := a.view(s); v != nil {
		return v.config
	}
	return nil
}
