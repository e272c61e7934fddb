package hotkey

import (
	"math/rand/v2"
	"time"

	"github.com/murmurate/murmurate/internal/base/jitter"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// spendFor is how long borrowed tokens may be spent, from the time of the request. The rest of
	// limiter.LoanLife allows for returning them, and for clock drift.
	spendFor = int64(limiter.LoanLife) * 4 / 5
	// A bucket lends only if it refills at least minRate tokens per second, and holds at least
	// burstPerMember tokens for each member.
	minRate        = 200
	burstPerMember = 4
)

// canLend reports whether call's first limit is a token bucket that is fast enough to lend. A
// conserved limit never lends, because its calls must wait for the standby.
func canLend(call *limiter.Call) bool {
	l := call.Charges[0].Limit
	return l.Algorithm == limiter.TokenBucket && !call.Conserve && l.RefillTime(minRate) <= time.Second
}

// tooLargeToLend reports whether c costs more than the largest possible loan.
func tooLargeToLend(c *limiter.Charge) bool { return c.Cost > c.Limit.Capacity()/4 }

// mayBorrow reports whether call may be admitted from a loan.
func mayBorrow(call *limiter.Call, members int) bool {
	if !call.Lendable() || !canLend(call) {
		return false
	}
	c := &call.Charges[0]
	return c.Cost > 0 && !tooLargeToLend(c) && c.Limit.Capacity() >= burstPerMember*int64(members)
}

// bucket is the borrower's state for one token bucket.
type bucket struct {
	limit  limiter.Limit
	tag    uint64
	demand demand
	// pending identifies the loan that is being requested, and loan the current one. Either may be
	// zero. The current loan has left tokens, and expires at ends.
	pending, loan limiter.HoldID
	left, ends    int64
	// voidUpTo is the latest ends of a loan that was requested before a pause.
	voidUpTo int64
	// lastResult is the owner's reply to the latest loan request, and received is when it arrived.
	lastResult limiter.Result
	received   int64
	backoff    backoff
}

// track adds q to the bucket's demand. If q has a different limit, the bucket switches to it,
// unless a loan is open or pending; track then returns false.
func (b *bucket) track(q *Question) bool {
	c := &q.Call.Charges[0]
	if c.Tag != b.tag || *c.Limit != b.limit {
		if b.pending != (limiter.HoldID{}) || b.loan != (limiter.HoldID{}) {
			return false
		}
		*b = bucket{limit: *c.Limit, tag: c.Tag}
	}
	b.demand.add(q.At, c.Cost)
	return true
}

// spend admits q from the current loan, and reports whether that was possible.
func (b *bucket) spend(q *Question) bool {
	cost := q.Call.Charges[0].Cost
	if cost > b.left || q.At >= b.ends || b.ends <= b.voidUpTo {
		return false
	}
	b.left -= cost
	q.Results[0] = aged(b.lastResult, q.At-b.received, limiter.SourceLease)
	q.Results[0].Remaining += b.left
	return true
}

// Unspend returns the tokens of a call that a loan has admitted, and corrects its result. It reports
// false if no loan is open to take them.
func (c *Cache) Unspend(call *limiter.Call, results []limiter.Result) bool {
	k := c.find(call.Subject)
	if k == nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	b := &k.bucket
	charge := &call.Charges[0]
	if b.loan == (limiter.HoldID{}) || b.tag != charge.Tag || b.left+charge.Cost > int64(b.lastResult.Lent) {
		return false
	}
	b.left += charge.Cost
	results[0].Remaining += charge.Cost
	return true
}

// borrow makes q request a new loan and return the current one. It returns false if the key is not
// hot or another request is pending.
func (b *bucket) borrow(q *Question, seed jitter.Seed) bool {
	if b.demand.perSpan == 0 || b.pending != (limiter.HoldID{}) {
		return false
	}
	b.pending = limiter.HoldID{Hi: rand.Uint64(), Lo: rand.Uint64() | 1} //nolint:gosec // to be unique, not to be secret
	q.Call.Loan = b.endLoan()
	q.Call.Loan.ID = b.pending
	q.Call.Loan.Want = b.demand.perSpan
	b.scheduleNext(q.At, seed)
	return true
}

// endLoan stops spending the current loan, and returns what gives back its unused tokens.
func (b *bucket) endLoan() limiter.Loan {
	back := limiter.Loan{Back: b.loan, Unused: b.left}
	b.loan = limiter.HoldID{}
	b.left = 0
	return back
}

// recordReply records the outcome of a loan request, and reports whether the loan was granted.
func (b *bucket) recordReply(q *Question, now int64, fromOwner bool) bool {
	defer func() { b.pending = limiter.HoldID{} }()
	if !fromOwner {
		b.backoff = backoff{}
		return false
	}
	r := &q.Results[0]
	b.lastResult = *r
	b.received = now
	b.updateBackoff(q.At)
	if r.Lent <= 0 {
		return false
	}
	b.loan = b.pending
	b.left = int64(r.Lent)
	b.ends = q.At + spendFor
	r.Remaining += b.left
	return true
}

// Loan stands for the tokens that this node has borrowed from a key's owner.
type Loan struct {
	// Ends is when the loan expires.
	Ends int64

	key *key
	id  limiter.HoldID
}

// End ends the loan, and returns the call that gives its unused tokens back to the owner. It
// returns nil if none are left, or a later request has returned them. If the call is lost, the
// tokens count as spent.
func (l Loan) End() *limiter.Call {
	l.key.mu.Lock()
	defer l.key.mu.Unlock()
	b := &l.key.bucket
	if b.loan != l.id {
		return nil
	}
	back := b.endLoan()
	limit := b.limit
	if back.Unused == 0 {
		return nil
	}
	return &limiter.Call{Subject: l.key.subject, Charges: []limiter.Charge{{Limit: &limit, Tag: b.tag}}, Loan: back}
}
