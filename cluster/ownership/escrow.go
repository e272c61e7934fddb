package ownership

import "math/bits"

// Fraction is a part of a limit, from 0 to Whole.
type Fraction uint32

// Whole is the whole limit. It divides evenly among up to 16 members.
const Whole Fraction = 720720

// of returns that part of n, rounded down. It returns 0 for a negative n.
func (f Fraction) of(n int64) int64 {
	hi, lo := bits.Mul64(uint64(max(n, 0)), uint64(f))
	part, _ := bits.Div64(hi, lo, uint64(Whole))
	return int64(part)
}

// escrow is the state of this node's part of the conserved limits.
type escrow struct {
	state escrowState
	// limit is the most that the node may spend. Within an epoch it only shrinks.
	limit Fraction
	// covered is set while the owners are sure to leave that part unused: the configuration
	// reserves it, and this node has not yet reconciled, which lets the voters end the reservation.
	covered bool
	// serial numbers the requests to reconcile.
	serial uint64
}

type escrowState uint8

const (
	escrowClosed      escrowState = iota // nothing is spent
	escrowOpen                           // the node has no lease and may spend
	escrowReconciling                    // it has a lease again and reconciles
)

// blocks reports whether this node may have spent what the owners do not allow
// for. It then confirms no conserved call, and keeps its copies.
func (e *escrow) blocks() bool { return e.state != escrowClosed && !e.covered }

// settled reports whether this node has no escrow to reconcile with the group.
func (g *group) settled() bool {
	m := g.config.Member(g.self.ID)
	return g.scope != Primary || g.escrow.state == escrowClosed || m == nil || m.Status == Left
}

// caughtUp reports whether a returning member has nothing left that owners lack.
func (g *group) caughtUp() bool {
	m := g.config.voter(g.self.Process)
	if m == nil || !m.reserved() || !g.settled() {
		return false
	}
	for i := range g.partitions { // by index, because this runs at every step and a partition is large
		if g.partitions[i].stray != nil {
			return false
		}
	}
	return true
}

// restartEscrow takes this node's escrow from the configuration that has replaced old.
func (g *group) restartEscrow(old *Config) {
	if g.scope != Primary {
		return
	}
	e := &g.escrow
	m := g.config.Member(g.self.ID)
	if m == nil {
		e.limit = 0
		e.covered = false
		return
	}
	e.limit = m.Escrow

	// A node that has stayed a voter does not become covered again. It may already have announced
	// that it has caught up, so the reservation can end at any time.
	e.covered = m.reserved() && (e.covered || !continues(old, g.config, m.ID))
}

// advanceEscrow opens the escrow when the lease ends, and asks the driver to reconcile it when the
// lease is back.
func (g *group) advanceEscrow() {
	if g.scope != Primary {
		return
	}
	e := &g.escrow
	switch {
	case g.resigned && e.state == escrowClosed:
		// The node is about to stop, and could not reconcile any further spending.
		e.limit = 0
	case !g.hasLease():
		e.state = escrowOpen
	case e.state == escrowOpen:
		e.state = escrowReconciling
		e.serial++
		g.out.Reconcile = e.serial
	}
}

// reconciled closes the escrow when the driver has answered the latest request to reconcile.
func (g *group) reconciled(serial uint64) {
	e := &g.escrow
	if e.state != escrowReconciling || e.serial != serial {
		// The lease has ended again since that request, so the node may have spent more.
		return
	}
	e.state = escrowClosed
	e.covered = false
	g.finishDrops()
}

// declareEscrow returns the escrow that this node announces in its heartbeats. If it has spent
// nothing, it first lowers its escrow to what an equal part will be after the candidates have
// joined. So a newcomer's escrow comes only from members that have agreed to spend less.
func (g *group) declareEscrow(candidates []ID) Fraction {
	if g.scope != Primary {
		return 0
	}
	if m := g.config.voter(g.self.Process); m != nil && !m.reserved() && g.escrow.state == escrowClosed {
		newcomers := 0
		for _, id := range candidates {
			if g.config.Member(id) == nil {
				newcomers++
			}
		}
		g.escrow.limit = min(g.escrow.limit, g.config.equalEscrow(newcomers))
		if m.Guest {
			g.escrow.limit = 0 // so that the owner need not reserve any if this node falls silent
		}
	}
	return g.escrow.limit
}

// unreserved is the part of conserved limits that owners may admit.
func (c *Config) unreserved() Fraction {
	rest := Whole
	for i := range c.Members {
		if m := &c.Members[i]; m.reserved() {
			rest -= m.Escrow
		}
	}
	return rest
}

// equalEscrow divides the unreserved escrow among the voters that have caught up and the newcomers.
func (c *Config) equalEscrow(newcomers int) Fraction {
	n := newcomers + c.count(func(m *Member) bool { return m.inQuorum() && !m.reserved() })
	return c.unreserved() / Fraction(max(n, 1))
}

// divideEscrow takes back what members have given up, and raises those with less
// than an equal part as far as that allows.
func divideEscrow(next *Config, o opinions) {
	free := Whole
	for i := range next.Members {
		m := &next.Members[i]
		h := o.of(m.ID)
		if h != nil && o.config.voter(m.Process) != nil {
			// Reserved escrow may have been spent, so it stays as it is. Only a member that resigns
			// or stands down can give it back.
			mayShrink := !m.reserved() || h.resigned() || h.Disk == DiskBroken
			if mayShrink {
				m.Escrow = min(m.Escrow, h.Escrow)
			}
		}
		free -= m.Escrow
	}

	equal := next.equalEscrow(0)
	for i := range next.Members {
		if m := &next.Members[i]; m.inQuorum() && !m.reserved() && m.Escrow < equal {
			more := min(free, equal-m.Escrow)
			m.Escrow += more
			free -= more
		}
	}
}
