package decide

import (
	"context"
	"slices"

	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A request can pass through several middlewares that apply the same policy and key. Each counter
// is then charged the highest of their costs, and not the sum. Skipping the inner check would not
// do, because often only the route's middleware knows the request's costs, model or tier.

// deductEnclosing removes from c.applied what enclosing middleware has already charged.
func (e *Engine) deductEnclosing(ctx context.Context, c *check, r *policy.Request) {
	record := policy.ChargeRecordOf(r.Attributes)
	if !record.IsNested() {
		return
	}
	all := c.applied
	c.applied = all[:0]
	for i := range all {
		a := &all[i]
		keep := true
		if isCounted(a) {
			keep = e.deduct(ctx, c, r, record, a)
		}
		if keep {
			c.applied = append(c.applied, *a)
		}
	}
	clear(all[len(c.applied):]) // the pool must not keep keys
	e.findSubjects(c, r)
}

// deduct reduces a to what is still due, and reports whether it needs a call.
func (e *Engine) deduct(ctx context.Context, c *check, r *policy.Request, record *policy.ChargeRecord, a *policy.Applied) bool {
	whole := part{fingerprint: e.fingerprint(a, c.byFingerprint)}
	subject := e.storedSubject(r, a, whole.fingerprint)
	charges := a.Charges(nil)
	totals := make([]int64, len(charges)) // what each counter holds for the request afterwards
	checked := false
	for i, charge := range charges {
		earlier := record.Total(subject, charge.Tag)
		totals[i] = max(charge.Cost, earlier.Units)
		checked = checked || earlier.Checked
	}
	if !checked {
		return true // no enclosing middleware has applied this policy to this key
	}
	if r.Receipt {
		e.refundEnclosing(ctx, record, subject)
	}

	// The record is read again, because a refund has just changed it if there was one.
	due := make([]int64, len(charges))
	for i, charge := range charges {
		earlier := record.Total(subject, charge.Tag)
		due[i] = unitsDue(charge, totals[i], earlier)
		if due[i] > 0 && earlier.Estimated && c.chargesNow() && !r.Receipt {
			e.mistakes.unsettledEstimate(a.Plan.Namespace())
		}
		if !c.chargesNow() { // only the settlement will charge
			totals[i] = earlier.Units
		}
	}

	// Limits that spill into each other share one cost, and stay in the call together. A limit that was
	// checked without the rest of its cascade could deny what the next one would take.
	for _, cascade := range spillCascades(a) {
		for _, i := range cascade {
			due[i] = due[cascade[0]]
		}
	}

	if r.Receipt {
		// The settlement replaces the whole estimate, whichever middleware has charged it.
		whole.applied = new(a.WithUnits(totals))
		c.prepaid = append(c.prepaid, e.receiptPart(r, &whole))
	}
	if policy.AllPaid(due) {
		return false
	}

	*a = a.WithUnits(due)
	return true
}

// unitsDue returns what to charge so that a counter holds total units for the request.
func unitsDue(charge limiter.Charge, total int64, earlier policy.ChargedTotal) int64 {
	switch {
	case !earlier.Checked:
		return charge.Cost
	case charge.Limit.Algorithm == limiter.Concurrency:
		return policy.PaidInFull // a request needs only one slot
	case total > earlier.Units:
		return total - earlier.Units
	case earlier.Usage > charge.Limit.Capacity() && !charge.Limit.Soft:
		// The outer middleware saw a more generous tier, perhaps before authentication corrected
		// it. A cost of 0 charges nothing more, and gets the stricter limit's denial.
		return 0
	}
	return policy.PaidInFull
}

// refundEnclosing settles at 0 the receipts that enclosing middleware holds for subject, and
// updates record. Only a receipt's first settlement counts, so the actual cost will be charged
// once, through the receipt of the innermost middleware and at the prices that it has found.
func (e *Engine) refundEnclosing(ctx context.Context, record *policy.ChargeRecord, subject limiter.Subject) {
	for i := range record.Enclosing {
		text := record.Enclosing[i].Receipt
		if text == "" || record.Enclosing[i].Subject != subject {
			continue
		}
		if err := e.refundPart(ctx, text, subject); err != nil {
			e.warnings.unsettled(err)
			return
		}
		record.Refunded(text, subject)
	}
}

// refundPart settles at 0 the part of a receipt that is for subject.
func (e *Engine) refundPart(ctx context.Context, receiptText string, subject limiter.Subject) error {
	r, err := e.receipts.Open(receiptText, e.Now())
	if err != nil {
		return err
	}
	r.Parts = slices.DeleteFunc(r.Parts, func(p receipt.Part) bool { return p.Subject != subject })
	b, err := newBill(r, OneCost(0), e.policies())
	if err != nil {
		return err
	}
	_, err = e.settleAll(ctx, b)
	return err
}

// addPrepaid puts the parts of c.prepaid into c's receipt, in place of those for what was still due.
func (c *check) addPrepaid() {
	for _, whole := range c.prepaid {
		i := slices.IndexFunc(c.receipt.Parts, func(p receipt.Part) bool { return p.Subject == whole.Subject })
		if i < 0 {
			whole.Place = receipt.Owner
			whole.Recorded = false // no call has taken this receipt to the owner
			c.receipt.Parts = append(c.receipt.Parts, whole)
			continue
		}
		whole.Place = c.receipt.Parts[i].Place
		whole.Recorded = c.receipt.Parts[i].Recorded
		c.receipt.Parts[i] = whole
	}
}

// recordCharges notes what c has charged an admitted request, for middleware further in.
func (c *check) recordCharges(record *policy.ChargeRecord, receiptText string) {
	record.Own = slices.Grow(record.Own[:0], len(c.counted))
	for i := range c.prepaid { // the receipt covers these even if they needed no call
		record.Own = append(record.Own, policy.ChargedCounter{Subject: c.prepaid[i].Subject, Receipt: receiptText})
	}
	for _, p := range c.counted {
		if p.results[0].Source == limiter.SourceFailOpen {
			continue // nothing was counted, and the next middleware may have a stricter failure mode
		}
		for i := range p.call.Charges {
			charge := &p.call.Charges[i]
			result := &p.results[i]
			counter := policy.ChargedCounter{
				Policy:  p.applied.Plan.Namespace(),
				Subject: p.call.Subject,
				Tag:     charge.Tag,
				Usage:   charge.Limit.Capacity() - result.Remaining + result.Excess,
				Receipt: receiptText,
			}
			if c.chargesNow() {
				counter.Units = charge.Cost
			}
			record.Own = append(record.Own, counter)
		}
	}
}
