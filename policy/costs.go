package policy

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// Costs are the costs of one request by name, each 0 to limiter.MaxCount:
//
//	policy.Costs{"input_tokens": 700, "output_tokens": 200}
//
// A limit takes the cost that has its name, or else the one that has the name of
// its unit. [NamedCost] can assign it another. A limit whose cost is 0 is charged
// nothing, but still denies while it has nothing left. A money limit takes the price of the
// costs (see [Prices]), or an amount (see [Costs.WithAmount]).
type Costs map[string]int64

// Of returns the cost that a limit takes, and whether c has one for it.
func (c Costs) Of(l LimitCost) (units int64, ok bool) {
	for _, name := range [...]string{l.Name, l.Unit} {
		units, ok = c[name]
		if ok && name != "" {
			return units, true
		}
	}
	return 0, false
}

// costs returns r.Costs, or nil.
func (r *Request) costs() Costs {
	if r.Costs == nil {
		return nil
	}
	return *r.Costs
}

// validateCosts validates o.Costs, which is not empty.
func (o *MatchOptions) validateCosts() error {
	if o.Cost != 0 {
		for name := range o.Costs {
			if _, isAmount := AmountCurrency(name); !isAmount {
				return &InputError{Field: "costs", Detail: "give either cost or costs, not both"}
			}
		}
	}
	return o.Costs.validate()
}

// validate returns an InputError if a cost is out of range.
func (c Costs) validate() error {
	name, found := c.firstInvalid(func(_ string, units int64) bool { return units < 0 || units > limiter.MaxCount })
	if !found {
		return nil
	}
	if _, isAmount := AmountCurrency(name); isAmount {
		return &InputError{Field: costField(name), Detail: fmt.Sprintf("must be 0 to %v, got %v", maxAmount, Amount(c[name]))}
	}
	return &InputError{Field: costField(name), Detail: fmt.Sprintf("must be 0 to %d, got %d", int64(limiter.MaxCount), c[name])}
}

// checkNames returns an InputError if c names a cost that none of limits uses.
func (c Costs) checkNames(limits iter.Seq[LimitCost]) error {
	name, found := c.firstInvalid(func(name string, units int64) bool {
		if units == 0 && !strings.HasPrefix(name, amountPrefix) {
			return false // providers report a 0 for every kind of token that a call did not use
		}
		for l := range limits {
			if name != "" && (l.Name == name || l.Unit == name) {
				return false
			}
		}
		return true
	})
	if !found {
		return nil
	}
	return &InputError{Field: costField(name), Detail: unknownCostDetail(name, limits)}
}

// unknownCostDetail says what to give in place of a cost that none of limits takes.
func unknownCostDetail(name string, limits iter.Seq[LimitCost]) string {
	var names, money []string
	seen := map[string]bool{"": true}
	for l := range limits {
		for _, name := range [...]string{l.Name, l.Unit} {
			switch currency, isAmount := AmountCurrency(name); {
			case seen[name]:
			case isAmount:
				money = append(money, currency)
			default:
				names = append(names, name)
			}
			seen[name] = true
		}
	}
	switch isAmount := strings.HasPrefix(name, amountPrefix); {
	case isAmount && len(money) == 0:
		return "no limit counts money: give one a currency as its unit, or leave the amount out"
	case isAmount:
		return "no limit counts this currency; valid currencies are " + listNames(money)
	case len(names)+len(money) == 0:
		return "no limit takes this cost: a concurrency limit takes one slot and no cost"
	}
	detail := "no limit takes this cost"
	if len(names) > 0 {
		detail += "; valid names are " + listNames(names) + didYouMean(name, names)
	}
	if len(money) > 0 {
		detail += "; " + giveAmount(money[0])
	}
	return detail
}

// firstInvalid returns the alphabetically first name for which wrong is true, so that an
// error does not depend on the order of the map.
func (c Costs) firstInvalid(wrong func(name string, units int64) bool) (firstInvalid string, found bool) {
	for name, units := range c {
		if (!found || name < firstInvalid) && wrong(name, units) {
			firstInvalid = name
			found = true
		}
	}
	return firstInvalid, found
}

// costField is the path of a cost in errors. A name that no limit can have is quoted.
func costField(name string) string {
	if currency, ok := strings.CutPrefix(name, amountPrefix); ok && ValidName(currency) {
		return "amounts." + currency
	}
	if ValidName(name) {
		return "costs." + name
	}
	return fmt.Sprintf("costs.%q", clip(name))
}

// listNames joins names for a message, and shortens a long list.
func listNames(names []string) string {
	const most = 20
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// CheckCosts returns an InputError if a cost is out of range, or if neither one
// of limits nor any policy of s takes it. A caller cannot know which policies
// match a request, so the cost of another policy is not an error.
func (s *Set) CheckCosts(c Costs, limits []LimitCost) error {
	if err := c.validate(); err != nil {
		return err
	}
	return c.checkNames(limitCostsOf(limits, s.rules))
}

// checkApplied returns an InputError if c names a cost that no limit uses, in either the applied
// or the candidate policies.
func (c Costs) checkApplied(applied []Applied, candidates ...*rules) error {
	if len(c) == 0 {
		return nil
	}
	var limits []LimitCost
	for i := range applied {
		limits = slices.Concat(limits, applied[i].LimitCosts())
	}
	return c.checkNames(limitCostsOf(limits, candidates))
}

// appendApplied appends a to buf. It returns buf unchanged and an InputError if c names a cost
// that no limit uses, in either a or the candidate policies.
func (c Costs) appendApplied(buf []Applied, a *Applied, candidates ...*rules) ([]Applied, error) {
	found := append(buf, *a) //nolint:gocritic // buf is the result after an error
	if err := c.checkApplied(found[len(buf):], candidates...); err != nil {
		return buf, err
	}
	return found, nil
}

// limitCostsOf yields the elements of first, and then the cost names of every limit of policies,
// including those of tiers and prices.
func limitCostsOf(first []LimitCost, policies []*rules) iter.Seq[LimitCost] {
	return func(yield func(LimitCost) bool) {
		for _, l := range first {
			if !yield(l) {
				return
			}
		}
		for _, r := range policies {
			if r.prices != nil && slices.ContainsFunc(r.prices.costs, func(name string) bool { return !yield(LimitCost{Name: name}) }) {
				return
			}
			for _, plan := range r.plans {
				for i := range plan.policy.Limits {
					if !yield(r.policy().limitCost(&plan.policy.Limits[i])) {
						return
					}
				}
			}
		}
	}
}
