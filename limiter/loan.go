package limiter

import (
	"math"
	"slices"
	"time"
)

// LoanLife is how long a [Loan] lasts. Tokens not returned by then count as spent.
const LoanLife = 100 * time.Millisecond

// Loan borrows tokens from a [TokenBucket] as part of a Take, or returns them. The borrower
// spends the tokens locally. The zero value does neither.
//
// Lent tokens count as spent and do not refill, so the tokens in the bucket and on loan
// never exceed the burst together. Loans therefore never let a bucket admit more than its
// limit.
type Loan struct {
	// ID identifies the new loan.
	ID HoldID
	// Want is the number of tokens to borrow in addition to the call's cost. The table
	// lends at most a quarter of the burst, and nothing unless the call is admitted and
	// leaves the bucket more than a quarter full: see [Result.Lent].
	Want int64
	// Back identifies a loan to end before the Take. It is ignored if that loan has already ended.
	Back HoldID
	// Unused is the number of tokens of Back that the borrower returns unspent.
	Unused int64
}

// Lendable reports whether c can have a Loan: it is a Take of one token bucket, without a
// cooldown, a receipt or an ID. The bucket must not count money.
func (c *Call) Lendable() bool {
	if c.Op != Take || len(c.Charges) != 1 || c.Receipt != (ReceiptID{}) || c.ID != (CallID{}) {
		return false
	}
	only := &c.Charges[0]
	return only.Limit.Algorithm == TokenBucket && only.Cooldown == 0 && !only.Limit.Billed()
}

// isSet reports whether l asks for a loan or ends one.
func (l *Loan) isSet() bool { return uint64(l.Want)|l.Back.Hi|l.Back.Lo != 0 }

// refillRate is the latest rate of the bucket that made a loan, used to charge the loan
// when it ends. It is zero for other holds.
type refillRate struct{ count, period int64 }

func (h *hold) isLoan() bool { return h.loanRate.period > 0 }

// isLoanOf reports whether h is a loan of the counter of c.
func (h *hold) isLoanOf(c *Charge) bool {
	return h.isLoan() && h.units[0].tag == c.Tag && c.Limit.Algorithm == TokenBucket
}

// takeWithLoan ends the loan that call returns, runs the take, and opens a new loan if the
// take is admitted.
func (s *shard) takeWithLoan(now Instant, call *Call, results []Result) error {
	s.returnLoan(now, call)
	err := s.take(now, call, results)
	if err == nil && results[0].Allowed {
		s.lend(now, call, results)
	}
	return err
}

// returnLoan ends the loan that call returns, if that is still open.
func (s *shard) returnLoan(now Instant, call *Call) {
	open := s.holdsOn(call.Subject, now)
	if at := holdIndex(open, call.Loan.Back); at >= 0 && open[at].isLoan() {
		s.endLoan(now, call.Subject, at, max(call.Loan.Unused, 0))
	}
}

// lend opens the loan that an admitted call asks for, if there are enough tokens and room.
func (s *shard) lend(now Instant, call *Call, results []Result) {
	c := &call.Charges[0]
	if at := s.find(call.Subject, c); at >= 0 && s.cells.at(at).flags&lowered != 0 {
		return // endLoan could not separate the lower limit's part of the debt from the rest
	}

	open := s.holdsOn(call.Subject, now)

	// A bucket that is running low lends nothing, so that every node can spend its last tokens.
	p := c.Limit.params()
	quarter := int64(p.capacity / 4)
	units := min(call.Loan.Want, quarter, math.MaxInt32)
	if units <= 0 || results[0].Remaining <= quarter {
		return
	}

	// Loans are optional, so they may use only half of the room for holds.
	if len(open) >= maxSubjectHolds/2 || s.budget.holds.used.Load() >= maxHolds/2 {
		return
	}

	// A loan without an ID of its own could not be returned.
	if call.Loan.ID == (HoldID{}) || holdIndex(open, call.Loan.ID) >= 0 {
		return
	}

	err := s.openHold(now, call, open, hold{
		id:       call.Loan.ID,
		expires:  now.Mono + int64(LoanLife),
		reserved: 1, // the counter may be gone when the loan is charged
		origin:   c.Origin,
		label:    call.counterLabel(c),
		units:    []heldUnits{{tag: c.Tag, algorithm: TokenBucket, cost: units}},
		loanRate: refillRate{count: int64(p.count), period: int64(p.period)},
	})
	if err == nil {
		s.reportAdmitted(now, call, results)
		results[0].Lent = int32(units)
	}
}

// expireLoans ends the subject's expired loans and charges them in full. It may move the
// shard's cells.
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

// updateLoanRates sets the rate of open loans to the count of the call's limits. Ending a
// loan at an outdated, higher rate would forgive later charges.
func (s *shard) updateLoanRates(call *Call) {
	open := s.holds.open[call.Subject]
	for i := range open {
		for j := range call.Charges {
			h := &open[i]
			c := &call.Charges[j]
			chargesBucket := h.isLoanOf(c) && c.Cost > 0 && call.Op != Peek
			if !chargesBucket {
				continue
			}

			count := int64(c.Limit.params().count)
			if count > 0 && count != h.loanRate.count {
				h.loanRate.count = count
				s.changes.addHolds(call.Subject)
			}
		}
	}
}

// delayRetryForLoans extends r.RetryAfter if the call cannot fit until open loans end,
// because lent tokens do not refill before then.
func delayRetryForLoans(now Instant, open []hold, c *Charge, r *Result) {
	lent := int64(0)
	lastExpiry := now.Mono
	for i := range open {
		if h := &open[i]; h.isLoanOf(c) {
			lent = min(lent+h.units[0].cost, maxSpent)
			lastExpiry = max(lastExpiry, h.expires)
		}
	}

	needsLentTokens := r.RetryAfter > 0 && max(c.Cost, 1) > c.Limit.Capacity()-lent
	if needsLentTokens {
		untilLoansEnd := time.Duration(lastExpiry - now.Mono)
		r.RetryAfter += min(untilLoansEnd, math.MaxInt64-r.RetryAfter)
	}
}

// endLoan removes the loan at index at of the subject's holds. It charges the used tokens
// at the latest time at which they could have been spent.
func (s *shard) endLoan(now Instant, subject Subject, at int, unused int64) {
	open := s.holds.open[subject]
	h := open[at]
	s.setHolds(subject, slices.Delete(open, at, at+1))
	s.changes.addHolds(subject)
	defer s.freeHold(&h)

	id := cellKeyOf(subject, h.units[0].tag)
	i := s.cells.find(id, TokenBucket)
	if i < 0 { // the counter was reset or has expired; the loan reserved room for it
		s.rebuildIfFull(now)
		s.budget.add(1)
		i = s.insert(id, TokenBucket, h.origin, h.label)
	}
	e := s.cells.at(i)

	// The borrower stopped spending when the loan expired. But the bucket may have been charged
	// since then, and its time must not run backward.
	spentAt := min(now.Mono, h.expires)
	if !e.unused() {
		spentAt = max(spentAt, bucketOf(e.state).last)
	}

	limit := Limit{
		Algorithm: TokenBucket,
		Count:     h.loanRate.count,
		Period:    time.Duration(h.loanRate.period),
		Burst:     MaxCount,
	}
	spent := max(h.units[0].cost-unused, 0)
	q := request{now: Instant{Mono: spentAt}, limit: &limit, cost: spent, late: true}
	s.forceChargeCell(e, &q)
	e.pace |= overdrawn // assume so, because the loan does not record the burst

	// Keep the cell until the new debt has drained.
	var r Result
	evaluate(e.state, &q, &r)
	e.expires = max(e.expires, expiry(q.now.Mono, r.ResetAfter))
}
