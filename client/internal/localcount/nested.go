package localcount

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A request can pass through several middlewares that apply the same policy and key. As in a node,
// each counter is then charged the highest of their costs, and not the sum.

// paid returns what enclosing middleware has charged to a counter.
func paid(r *policy.Request, subject limiter.Subject, tag uint64) policy.ChargedTotal {
	record := policy.ChargeRecordOf(r.Attributes)
	if !record.IsNested() {
		return policy.ChargedTotal{}
	}
	return record.Total(subject, tag)
}

// unitsDue returns what remains to be charged to each limit of p.
func unitsDue(r *policy.Request, p *part) []int64 {
	due := make([]int64, len(p.call.Charges))
	for i, charge := range p.call.Charges {
		earlier := paid(r, p.call.Subject, charge.Tag)
		due[i] = charge.Cost - earlier.Units
		if earlier.Checked && (due[i] <= 0 || isSlot(charge)) {
			due[i] = policy.PaidInFull
		}
	}
	return due
}

// refundEnclosingLocked settles at 0 what enclosing middleware has estimated for subject, so that only
// the innermost receipt charges the actual cost.
func (c *Counters) refundEnclosingLocked(r *policy.Request, subject limiter.Subject) {
	record := policy.ChargeRecordOf(r.Attributes)
	if !record.IsNested() {
		return
	}
	for _, outer := range record.Enclosing {
		t := c.tickets.get(outer.Receipt)
		if t == nil || outer.Subject != subject {
			continue
		}
		for i := range t.estimates {
			if e := &t.estimates[i]; e.subject == subject {
				c.settle(t.receipt, e, func(policy.LimitCost) int64 { return 0 })
			}
		}
		record.Refunded(outer.Receipt, subject)
	}
}

// recordCharges notes what parts have charged an admitted request, for middleware further in.
func recordCharges(r *policy.Request, parts []part, receipt string) {
	record := policy.ChargeRecordOf(r.Attributes)
	if record == nil {
		return
	}
	record.Own = record.Own[:0]
	for i := range parts {
		p := &parts[i]
		for _, charge := range p.call.Charges {
			counter := policy.ChargedCounter{Policy: p.plan.Namespace(), Subject: p.call.Subject, Tag: charge.Tag, Receipt: receipt}
			if !r.Peek {
				counter.Units = charge.Cost
			}
			record.Own = append(record.Own, counter)
		}
	}
}
