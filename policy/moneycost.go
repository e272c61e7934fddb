package policy

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Quote returns the prices that apply to the request, or nil if none do.
func (a *Applied) Quote() *Quote {
	if a.costs == nil {
		return nil
	}
	return a.costs.quote
}

// setAmounts charges the price of the request to each money limit for which it gives no amount. v
// is nil for a check without attributes.
func (a *Applied) setAmounts(r *rules, v *view, o *MatchOptions) error {
	if o.Lookup || a.Unlimited {
		return nil
	}
	if !a.Blocked {
		return a.price(r, v, o)
	}

	// A blocked request is denied even if it has no price. Its amounts only tell an operator whether
	// the budget would admit it without the block.
	missingCost := a.missingCost
	_ = a.price(r, v, o)
	a.missingCost = missingCost
	a.unpaid = 0
	a.costs.quote = nil
	return nil
}

// price is setAmounts for a request that must have a price.
func (a *Applied) price(r *rules, v *view, o *MatchOptions) error {
	p := r.policy()
	var e estimate
	if r.prices != nil {
		var err error
		e, err = r.prices.estimate(p, v, o)
		if err != nil {
			return err
		}
		a.costs.quote = e.quote
	}
	for i := range a.costs.limits {
		l := &a.Plan.policy.Limits[i]
		if l.Unit != limiter.Money {
			continue
		}
		c := &a.costs.limits[i]
		c.overMax = e.overMax
		c.free = e.free
		if _, given := o.Costs.Of(*c); given {
			continue
		}
		if e.err != nil && !p.Shadow {
			return e.err
		}
		c.Units = e.amount
		hasCost := e.err == nil && (e.hasCosts || p.statesNoCost(l, &e))
		if hasCost {
			continue
		}
		a.missingCost = cmp.Or(a.missingCost, uint8(i+1))
		if p.needsCost(l, v) {
			a.unpaid = uint8(i + 1)
		}
	}
	return nil
}

// estimate is the price of one check.
type estimate struct {
	quote  *Quote
	amount int64
	// err is why the check has no price. It does not matter if the check gives an amount.
	err      error
	hasCosts bool // the check or the policy gives a priced cost
	overMax  bool // a priced cost exceeds NamedCost.Max
	free     bool // all prices of the set are 0
}

// estimate prices a check of p. The error is for an attribute that is not a valid cost, or a set
// name that cannot be read.
func (l *priceList) estimate(p *Policy, v *view, o *MatchOptions) (e estimate, err error) {
	name, err := l.setName(p, v)
	if err != nil && !p.Shadow {
		return e, err
	}
	shared := cmp.Or(l.find(name), l.fallback)
	e.quote = shared.clone()
	for i := range e.quote.Items {
		item := &e.quote.Items[i]
		named := p.Cost.named(LimitCost{Name: item.Name})
		given, err := item.setUnits(named, v, o.Costs)
		if err != nil {
			return e, err
		}
		e.hasCosts = e.hasCosts || given
		e.overMax = e.overMax || (named != nil && named.Max != nil && item.Units > *named.Max)
	}
	if p.Shadow { // must not fail the settlement of other policies
		fillPrices(e.quote.Items)
		for _, step := range e.quote.Above {
			fillPrices(step.Items)
		}
	}
	if shared.Set != "" {
		e.amount, e.err = e.quote.total(nil)
		// A look at the counters that names no set must still show that the budget is spent.
		e.free = e.quote.isFree() && (name != "" || !o.onlyReads)
	} else if name != "" || !o.onlyReads {
		e.err = unpricedError(p, name)
	}
	return e, nil
}

// setUnits takes the estimate from the check, or else from named, which may be nil. It reports
// whether there is one.
func (item *QuoteItem) setUnits(named *NamedCost, v *view, costs Costs) (given bool, err error) {
	item.Units, given = costs[item.Name]
	switch {
	case given:
	case named != nil && named.Attr != "" && v != nil && v.Attr(named.Attr) != "":
		item.Units, err = named.forRequest(v)
		if item.Units > limiter.MaxCount {
			err = &InputError{Field: "attributes." + named.Attr, Detail: fmt.Sprintf("is the request's cost and must be at most %d", int64(limiter.MaxCount))}
		}
	case item.Price == NoPrice: // a default is meant for the sets that price the cost
		return false, nil
	case named != nil && named.Default != nil:
		item.Units = *named.Default
		return item.Units > 0, nil
	case item.Name == requestsUnit:
		item.Units = 1
	default:
		return false, nil
	}
	return true, err
}

// unpricedError returns the error for a request whose name, which may be empty, is none of p's
// price sets. Clients see it, so it does not list the sets.
func unpricedError(p *Policy, name string) error {
	detail := fmt.Sprintf("policy %q has no prices for %q: add them to prices.sets, set prices.default, or give the amount", p.Name, clip(name))
	if name == "" {
		detail = fmt.Sprintf("is required: policy %q selects its prices by %s", p.Name, p.Prices.By)
	}
	return &InputError{Field: "attributes." + attributeField(p.Prices.By), Detail: detail}
}

// checkPlainCost returns an InputError if a check for this policy alone has a cost that only money
// limits could take, which would otherwise be free. A cost of 1 is what callers send by default.
func (r *rules) checkPlainCost(o *MatchOptions) error {
	if !r.money || o.Cost <= 1 {
		return nil
	}
	p := r.policy()
	if p.Shadow || slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool { return !isMoney(l) && !isConcurrency(l) }) {
		return nil
	}
	return &InputError{Field: "cost", Detail: "a money limit takes no plain cost: " + giveAmount(p.Limits[slices.IndexFunc(p.Limits, isMoney)].UnitName)}
}

// giveAmount says how to charge a money limit directly.
func giveAmount(currency string) string {
	return fmt.Sprintf(`give money as amounts, such as {%q: "0.25"}`, currency)
}
