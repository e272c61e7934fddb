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
	// limit is the most that it spends. Within an epoch it only shrinks.
	limit Fraction
	// reserved is set while the owners are sure to leave that part alone.
	reserved bool
	// serial numbers the requests to reconcile.
	serial uint64
}

type escrowState uint8

const (
	escrowClosed   escrowState = iota // nothing is spent
	escrowOpen                        // the node has no lease and may spend
	escrowSettling                    // it has a lease again and reconciles
)

// blocks reports whether this node may have spent what the owners do not allow
// for. It then confirms no conserved call, and keeps its copies.
func (e *escrow) blocks() bool { return e.state != escrowClosed && !e.reserved }

func (g *group) settled() bool {
	m := g.config.Member(g.self.ID)
	return g.scope != Primary || g.escrow.state == escrowClosed || m == nil || m.Status == Left
}

func (g *group) restartEscrow(old *Config) {
	if g.scope != Primary {
		return
	}
	e := &g.escrow
	m := g.config.Member(g.self.ID)
	if m == nil {
		e.limit, e.reserved = 0, false
		return
	}
	e.limit = m.Escrow
	e.reserved = m.Reserved && (e.reserved || !continues(old, g.config, m.ID))
}

func (g *group) advanceEscrow() {
	switch e := &g.escrow; {
	case g.scope != Primary:
	case !g.hasLease():
		e.state = escrowOpen
	case e.state == escrowOpen:
		e.state = escrowSettling
		e.serial++
		g.out.Reconcile = e.serial
	}
}

func (g *group) reconciled(serial uint64) {
	if e := &g.escrow; e.state == escrowSettling && e.serial == serial {
		e.state, e.reserved = escrowClosed, false
		g.finishDrops()
	}
}

// declareEscrow gives up what exceeds an equal part once the candidates have
// joined, and returns the rest. So a newcomer's escrow comes only from members
// that have agreed to spend less.
func (g *group) declareEscrow(candidates []ID) Fraction {
	if g.scope != Primary {
		return 0
	}
	if m := g.config.voter(g.self.Process); m != nil && !m.Reserved && g.escrow.state == escrowClosed {
		newcomers := 0
		for _, id := range candidates {
			if g.config.Member(id) == nil {
				newcomers++
			}
		}
		g.escrow.limit = min(g.escrow.limit, g.config.equalEscrow(newcomers))
	}
	return g.escrow.limit
}

// unreserved is the part of conserved limits that owners may admit.
func (c *Config) unreserved() Fraction {
	rest := Whole
	for i := range c.Members {
		if m := &c.Members[i]; m.Reserved {
			rest -= m.Escrow
		}
	}
	return rest
}

func (c *Config) equalEscrow(newcomers int) Fraction {
	n := newcomers + c.count(func(m *Member) bool { return m.votes() && !m.Reserved })
	return c.unreserved() / Fraction(max(n, 1))
}

// divideEscrow takes back what members have given up, and raises those with less
// than an equal part as far as that allows.
func divideEscrow(next *Config, o opinions) {
	free := Whole
	for i := range next.Members {
		m := &next.Members[i]
		if h := o.of(m.ID); h != nil && !m.Reserved && o.config.voter(m.Process) != nil {
			m.Escrow = min(m.Escrow, h.Escrow)
		}
		free -= m.Escrow
	}
	equal := next.equalEscrow(0)
	for i := range next.Members {
		if m := &next.Members[i]; m.votes() && !m.Reserved && m.Escrow < equal {
			more := min(free, equal-m.Escrow)
			m.Escrow, free = m.Escrow+more, free-more
		}
	}
}
