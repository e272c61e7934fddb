package localcount

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// estimate is what a request with a receipt has been charged under one policy.
type estimate struct {
	subject limiter.Subject
	// plan has only the limits with a cost to settle, and is nil if there are none.
	plan  *policy.Plan
	costs []policy.LimitCost // one for each limit of plan
}

// newEstimate returns the estimate of p, including what enclosing middleware has charged.
func newEstimate(r *policy.Request, a *policy.Applied, p *part) estimate {
	units := make([]int64, len(p.call.Charges))
	for i, charge := range p.call.Charges {
		earlier := paid(r, p.call.Subject, charge.Tag).Units
		switch {
		case isSlot(charge) || charge.Limit.Soft:
			units[i] = policy.PaidInFull
		case r.Peek:
			units[i] = earlier
		default:
			units[i] = min(max(charge.Cost, earlier), limiter.MaxCount)
		}
	}
	if policy.AllPaid(units) {
		return estimate{}
	}
	open := a.WithUnits(units)
	return estimate{subject: p.call.Subject, plan: open.Plan, costs: open.LimitCosts()}
}

func (c *Counters) settleReceiptLocked(call *wire.Call) (policy.Decision, error) {
	actual, err := readActual(call)
	if err != nil {
		return policy.Decision{}, err
	}
	t := c.tickets.get(call.Token)
	if t == nil {
		return policy.Decision{Allowed: true, Repeated: true, Source: limiter.SourceNone}, nil
	}
	if time.Since(t.issued) >= limiter.ReceiptLife {
		detail := fmt.Sprintf("has expired: a charge can be settled for %v, so its estimated cost is now final", limiter.ReceiptLife)
		return policy.Decision{}, &policy.InputError{Field: "receipt", Detail: detail, Expired: true}
	}

	c.tickets.remove(call.Token)
	var parts []part
	for i := range t.estimates {
		if e := &t.estimates[i]; e.plan != nil {
			parts = append(parts, c.settle(t.receipt, e, actual.of))
		}
	}
	return combine(parts), nil
}

// settle replaces e with the actual costs, unless it has been settled before.
func (c *Counters) settle(receipt limiter.ReceiptID, e *estimate, actual func(policy.LimitCost) int64) part {
	p := part{plan: e.plan, call: limiter.Call{Subject: e.subject, Receipt: receipt, Charges: e.plan.Charges(nil, 0)}}
	// A call has one Charged for all its limits, and the table applies each cost's difference from it.
	for _, estimated := range e.costs {
		p.call.Charged = max(p.call.Charged, estimated.Units)
	}
	for i, estimated := range e.costs {
		p.call.Charges[i].Cost = actual(estimated) + p.call.Charged - estimated.Units
	}
	c.run(&p, limiter.Settle)

	for i, estimated := range e.costs { // the decision shows these
		p.call.Charges[i].Cost = actual(estimated)
	}
	return p
}
