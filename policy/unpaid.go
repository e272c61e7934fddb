package policy

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// A budget is charged only the amounts and the priced costs that checks give. A caller that forgets
// them would pass for ever, so a hard budget refuses its checks. A cost of 0 has to be stated.

// Unpaid returns an [InputError] if a hard money limit applies, and neither the request nor the policy
// says what to charge it. A node refuses such a check, unless it is a peek or asks for a receipt.
func (a *Applied) Unpaid() error {
	if a.unpaid == 0 {
		return nil
	}
	return unpaidError(a.Plan.policy, &a.Plan.policy.Limits[a.unpaid-1])
}

// unpaidError returns the error for a check that gives l no cost. Clients see it.
func unpaidError(p *Policy, l *limiter.Limit) error {
	detail := fmt.Sprintf("policy %q has a budget in %s, and the check gives it no cost: give an amount or priced costs, which may be 0, "+
		"or ask for a receipt; if a gateway can give none, add cost: {named: [{name: %[2]s, default: 0}]} to the policy", p.Name, l.UnitName)
	return &InputError{Field: "amounts", Detail: detail, Policy: p.Name}
}

// needsCost reports whether l refuses a request that has no cost for it. v is nil for a check without
// attributes. Browsers send CORS preflights without the body or the credentials that a cost comes from.
func (p *Policy) needsCost(l *limiter.Limit, v *view) bool {
	return !l.Soft && !p.Shadow && (v == nil || !v.isPreflight())
}

// statesNoCost reports whether the policy says that the money limit l is charged 0. A check says so with an amount
// or a priced cost of 0. A 0 under any other name says nothing about money, and may be a typo.
func (p *Policy) statesNoCost(l *limiter.Limit, e *estimate) bool {
	isFree := func(n NamedCost) bool {
		namesLimit := n.Name == l.UnitName || n.Name == l.UnitLabel() || n.Name == l.Name
		return namesLimit && p.namesMoney(n.Name) // validation allows it only the default 0
	}
	return e.free || p.hasDefaults(e.quote) || slices.ContainsFunc(p.Cost.Named, isFree)
}

// isOnlyZero reports whether n has the default 0 and no other setting.
func (n *NamedCost) isOnlyZero() bool {
	return n.defaultCost() == 0 && n.Attr == "" && n.Max == nil && len(n.Limits) == 0
}

// hasDefaults reports whether p sets a default for every cost that q prices. q may be nil. Fewer
// would not do: a default of 0 for output tokens says nothing about the input.
func (p *Policy) hasDefaults(q *Quote) bool {
	lacksDefault := func(item QuoteItem) bool {
		named := p.Cost.named(LimitCost{Name: item.Name})
		return item.Price != NoPrice && (named == nil || named.Default == nil)
	}
	return q != nil && !slices.ContainsFunc(q.Items, lacksDefault)
}
