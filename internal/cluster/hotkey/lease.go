package hotkey

import (
	"math/rand/v2"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// leaseLife is how long after asking for them tokens are spent. The rest of the
	// owner's limiter.LoanLife is for the way back, and for clocks that run apart.
	leaseLife = int64(limiter.LoanLife) * 4 / 5
	// leastRate is the tokens a second of a bucket that lends, and burstPerMember its
	// least burst.
	leastRate      = 200
	burstPerMember = 4
)

// lends reports whether call is of a bucket that may have leases. One that all sides of a cut
// must keep to has none: its calls wait for the owner's standby.
func lends(call *limiter.Call) bool {
	l := call.Charges[0].Limit
	return l.Algorithm == limiter.TokenBucket && !call.Conserve && l.RefillTime(leastRate) <= time.Second
}

// great reports whether c costs more than any lease has.
func great(c *limiter.Charge) bool { return c.Cost > c.Limit.Capacity()/4 }

// leasable reports whether call may be admitted from a lease.
func leasable(call *limiter.Call, members int) bool {
	if !call.Lendable() || !lends(call) {
		return false
	}
	c := &call.Charges[0]
	return c.Cost > 0 && !great(c) && c.Limit.Capacity() >= burstPerMember*int64(members)
}

// bucket is what a node knows of a token bucket that it borrows from.
type bucket struct {
	limit  limiter.Limit
	tag    uint64
	demand demand
	// asking is the loan whose answer is awaited, and loan the one that is here, with left
	// tokens until ends. Zero: none.
	asking, loan limiter.HoldID
	left, ends   int64
	// said is the owner's last word, and heard when it came.
	said   limiter.Result
	heard  int64
	ration ration
}

// serves counts q if it is about this bucket, and reports whether it is. Another limit
// takes the place of this one when nothing is borrowed.
func (b *bucket) serves(q *Question) bool {
	c := &q.Call.Charges[0]
	if c.Tag != b.tag || *c.Limit != b.limit {
		if b.asking != (limiter.HoldID{}) || b.loan != (limiter.HoldID{}) {
			return false
		}
		*b = bucket{limit: *c.Limit, tag: c.Tag}
	}
	b.demand.add(q.At, c.Cost)
	return true
}

// spend admits q from the lease, if there is enough of it.
func (b *bucket) spend(q *Question) bool {
	cost := q.Call.Charges[0].Cost
	if cost > b.left || q.At >= b.ends {
		return false
	}
	b.left -= cost
	q.Results[0] = aged(b.said, q.At-b.heard, limiter.SourceLease)
	q.Results[0].Remaining += b.left
	return true
}

// borrow has q ask for a lease and bring back the last one, if there is demand and nobody
// else is asking, and reports whether it does.
func (b *bucket) borrow(q *Question) bool {
	if b.demand.perSlice == 0 || b.asking != (limiter.HoldID{}) {
		return false
	}
	b.asking = limiter.HoldID{Hi: rand.Uint64(), Lo: rand.Uint64() | 1} //nolint:gosec // to be unique, not to be secret
	q.Call.Loan = b.surrender()
	q.Call.Loan.ID, q.Call.Loan.Want = b.asking, b.demand.perSlice
	b.pause(q.At)
	return true
}

// surrender ends the lease here, and returns what tells its owner so.
func (b *bucket) surrender() limiter.Loan {
	back := limiter.Loan{Back: b.loan, Unused: b.left}
	b.loan, b.left = limiter.HoldID{}, 0
	return back
}

// learn takes in the answer to a question that borrows, and reports whether it has a lease.
func (b *bucket) learn(q *Question, now int64, exact bool) bool {
	defer func() { b.asking = limiter.HoldID{} }()
	if !exact {
		b.ration = ration{}
		return false
	}
	r := &q.Results[0]
	b.said, b.heard = *r, now
	b.reckon(q.At)
	if r.Lent <= 0 {
		return false
	}
	b.loan, b.left, b.ends = b.asking, int64(r.Lent), q.At+leaseLife
	r.Remaining += b.left
	return true
}

// Lease is tokens that a node has borrowed.
type Lease struct {
	// Ends is when they are not spent any more.
	Ends int64

	key *key
	id  limiter.HoldID
}

// End ends the lease, and returns the call that brings back what is left of it: nil if
// nothing is, or if a later question has done so. What does not arrive counts as spent.
func (l Lease) End() *limiter.Call {
	l.key.mu.Lock()
	defer l.key.mu.Unlock()
	b := &l.key.bucket
	if b.loan != l.id {
		return nil
	}
	back, limit := b.surrender(), b.limit
	if back.Unused == 0 {
		return nil
	}
	return &limiter.Call{Subject: l.key.subject, Charges: []limiter.Charge{{Limit: &limit, Tag: b.tag}}, Loan: back}
}
