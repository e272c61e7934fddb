package limiter

import (
	"math"
	"slices"
	"time"
)

// LoanLife is how long tokens stay out on a loan. What has not come back by then counts
// as spent.
const LoanLife = 100 * time.Millisecond

// Loan is a lease of tokens, asked for or ended beside a Take of one [TokenBucket]: the
// asker spends them by itself. The zero value does neither.
//
// Tokens that are out count as spent and do not refill, so what is in the bucket and what
// is out never exceed the burst together. Whenever they are spent, the bucket admits no
// more than without loans.
type Loan struct {
	// ID names the new loan.
	ID HoldID
	// Want is the tokens asked for beside the call's cost. The table lends at most a quarter
	// of the burst, and nothing unless the call is admitted and leaves the bucket more than
	// a quarter full: see [Result.Lent].
	Want int64
	// Back names a loan that ends first. One that has ended already is ignored.
	Back HoldID
	// Unused is the tokens of Back that were not spent, and will not be.
	Unused int64
}

// Lendable reports whether c can have a Loan: it is a Take of one token bucket, without a
// cool-down, a receipt or an ID.
func (c *Call) Lendable() bool {
	return c.Op == Take && len(c.Charges) == 1 && c.Receipt == ReceiptID{} && c.ID == CallID{} &&
		c.Charges[0].Limit.Algorithm == TokenBucket && c.Charges[0].Cooldown == 0
}

// any reports whether l asks for a loan or ends one.
func (l *Loan) isSet() bool { return uint64(l.Want)|l.Back.Hi|l.Back.Lo != 0 }

// refill is the latest rate of the bucket that has lent the units of a hold, by which they
// are charged in the end. The zero value: the hold is no loan.
type refillRate struct{ count, period int64 }

func (h *hold) isLoan() bool { return h.loanRate.period > 0 }

// lends reports whether h is a loan of the counter of c.
func (h *hold) isLoanOf(c *Charge) bool {
	return h.isLoan() && h.units[0].tag == c.Tag && c.Limit.Algorithm == TokenBucket
}

// borrow is take for a call with a Loan.
func (s *shard) takeWithLoan(now Instant, call *Call, results []Result) error {
	open := s.holdsOn(call.Subject, now)
	if at := holdIndex(open, call.Loan.Back); at >= 0 && open[at].isLoan() {
		s.endLoan(now, call.Subject, at, max(call.Loan.Unused, 0))
	}
	err := s.take(now, call, results)
	if err == nil && results[0].Allowed {
		s.lend(now, call, results)
	}
	return err
}

// lend opens the loan that an admitted call asks for, as far as there are tokens and room.
func (s *shard) lend(now Instant, call *Call, results []Result) {
	c, left := &call.Charges[0], results[0].Remaining
	t := c.Limit.params()
	quarter := int64(t.capacity / 4)
	units := min(call.Loan.Want, quarter, math.MaxInt32)
	if at := s.find(call.Subject, c); at >= 0 && s.slots.at(at).flags&lowered != 0 {
		return // the end of a loan cannot tell the lower limit's part of the debt from the rest
	}
	open := s.holdsOn(call.Subject, now)
	// Half of the holds are left for the calls that cannot do without.
	if units <= 0 || left <= quarter || len(open) >= maxSubjectHolds/2 || s.budget.holds.used.Load() >= maxHolds/2 ||
		call.Loan.ID == (HoldID{}) || holdIndex(open, call.Loan.ID) >= 0 {
		return
	}
	err := s.openHold(call.Subject, open, hold{
		id: call.Loan.ID, expires: now.Mono + int64(LoanLife), reserved: 1, origin: c.Origin,
		units: []heldUnits{{c.Tag, TokenBucket, units}}, loanRate: refillRate{int64(t.count), int64(t.period)},
	})
	if err == nil {
		s.reportAdmitted(now, call, results)
		results[0].Lent = int32(units)
	}
}

// lapseLoans charges the loans of subject that are over. It may move the shard's slots.
func (s *shard) expireLoans(subject Subject, now Instant) {
	over := func(h hold) bool { return h.isLoan() && h.expires <= now.Mono }
	for s.holds != nil {
		at := slices.IndexFunc(s.holds.open[subject], over)
		if at < 0 {
			return
		}
		s.endLoan(now, subject, at, 0)
	}
}

// rerateLoans has the loans of a call's buckets go by their counts as it gives them. By one
// that was higher, the end of a loan would forgive what has been charged since.
func (s *shard) updateLoanRates(call *Call) {
	open := s.holds.open[call.Subject]
	for i := range open {
		for j := range call.Charges {
			h, c := &open[i], &call.Charges[j]
			if count := int64(c.Limit.params().count); h.isLoanOf(c) && c.Cost > 0 && call.Op != Peek && count > 0 && count != h.loanRate.count {
				h.loanRate.count = count
				s.changes.addHolds(call.Subject)
			}
		}
	}
}

// awaitLoans puts off the retry of a denial that only the end of loans can lift: their place
// in the bucket does not refill before.
func delayRetryForLoans(now Instant, open []hold, c *Charge, r *Result) {
	out, last := int64(0), now.Mono
	for i := range open {
		if h := &open[i]; h.isLoanOf(c) {
			out, last = min(out+h.units[0].cost, maxSpent), max(last, h.expires)
		}
	}
	if r.RetryAfter > 0 && max(c.Cost, 1) > c.Limit.Capacity()-out {
		r.RetryAfter += min(time.Duration(last-now.Mono), math.MaxInt64-r.RetryAfter)
	}
}

// endLoan removes one of the subject's holds, a loan, and charges what was used of it at
// the last instant at which that can have been.
func (s *shard) endLoan(now Instant, subject Subject, at int, unused int64) {
	open := s.holds.open[subject]
	h := open[at]
	s.setHolds(subject, slices.Delete(open, at, at+1))
	s.changes.addHolds(subject)
	defer s.freeHold(&h)

	limit := Limit{Algorithm: TokenBucket, Count: h.loanRate.count, Period: time.Duration(h.loanRate.period), Burst: MaxCount}
	id := slotKeyOf(subject, h.units[0].tag)
	i := s.slots.find(id, TokenBucket)
	if i < 0 { // it was reset, or has expired: the loan has reserved room
		if !s.slots.hasRoom(1) {
			s.rebuild(now, 1)
		}
		s.budget.add(1)
		i = s.insert(id, TokenBucket, h.origin)
	}
	e := s.slots.at(i)
	q := request{now: Instant{Mono: min(now.Mono, h.expires)}, limit: &limit, cost: max(h.units[0].cost-unused, 0), late: true}
	if !e.unused() {
		q.now.Mono = max(q.now.Mono, bucketOf(e.state).last)
	}
	s.forceChargeSlot(e, &q)
	e.pace |= overdrawn // it may be: the loan does not know the burst
	var r Result
	evaluate(e.state, &q, &r)
	e.expires = max(e.expires, expiry(q.now.Mono, r.ResetAfter))
}
