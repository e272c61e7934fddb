package policy

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Adjustment adds to a key's usage, or subtracts from it, without a check.
type Adjustment struct {
	// Target selects the policy and the key. It must have no Network.
	Target Target
	// Cost changes every limit that takes a plain cost. It is negative to subtract.
	Cost int64
	// Costs is used in place of Cost, and changes only the limits that take one of them. Each cost
	// or amount may be negative.
	Costs Costs
	// ID, if not empty, makes the adjustment safe to repeat for at least a day.
	ID string
}

// Subtracts reports whether any of a's costs is negative.
func (a *Adjustment) Subtracts() bool {
	for _, units := range a.Costs {
		if units < 0 {
			return true
		}
	}
	return a.Cost < 0
}

// validate returns an InputError if a's ID or costs are invalid under any policy.
func (a *Adjustment) validate() error {
	const most = int64(limiter.MaxCount)
	outOfRange := func(_ string, units int64) bool { return units < -most || units > most }
	name, invalid := a.Costs.firstInvalid(outOfRange)
	_, isAmount := AmountCurrency(name)
	switch {
	case a.Cost == 0 && len(a.Costs) == 0:
		return &InputError{Field: "cost", Detail: "is required and must not be 0: give cost, costs or amounts, negative to subtract"}
	case outOfRange("", a.Cost):
		return &InputError{Field: "cost", Detail: fmt.Sprintf("must be -%d to %d, got %d", most, most, a.Cost)}
	case invalid && isAmount:
		return &InputError{Field: costField(name), Detail: fmt.Sprintf("must be -%v to %v", maxAmount, maxAmount)}
	case invalid:
		return &InputError{Field: costField(name), Detail: fmt.Sprintf("must be -%d to %d, got %d", most, most, a.Costs[name])}
	}
	if a.Cost != 0 {
		o := MatchOptions{Cost: a.Cost, Costs: a.Costs.withSign(1)}
		if err := o.validateCosts(); err != nil {
			return err
		}
	}
	return checkID(a.ID)
}

// withSign returns the sizes of the costs that have the given sign, and 0 for the others.
func (c Costs) withSign(sign int64) Costs {
	sizes := make(Costs, len(c))
	for name, units := range c {
		sizes[name] = max(sign*units, 0)
	}
	return sizes
}

// AdjustmentCosts returns what a adds to each of limits, which are those in force for its target. Name
// is set if the limit takes one of a.Costs or their price. The error is an [InputError].
func (s *Set) AdjustmentCosts(a *Adjustment, limits []limiter.Limit) ([]LimitCost, error) {
	r, known := s.byName[a.Target.Policy]
	if !known {
		return nil, s.unknownPolicyError(a.Target.Policy)
	}
	if err := a.validate(); err != nil {
		return nil, err
	}
	p := r.policy()
	if err := p.checkAdjustable(a); err != nil {
		return nil, err
	}
	amounts, err := s.adjustedAmounts(r, a)
	if err != nil {
		return nil, err
	}
	costs := make([]LimitCost, len(limits))
	for i := range limits {
		takes := p.limitCost(&limits[i])
		_, byName := a.Costs[takes.Name]
		_, byUnit := a.Costs[takes.Unit]
		switch {
		case isConcurrency(limits[i]):
		case isMoney(limits[i]):
			costs[i] = LimitCost{Name: takes.Name, Units: amounts[takes.Name]}
		case byName:
			costs[i] = LimitCost{Name: takes.Name, Units: a.Costs[takes.Name]}
		case byUnit:
			costs[i] = LimitCost{Name: takes.Unit, Units: a.Costs[takes.Unit]}
		default:
			costs[i].Units = a.Cost
		}
	}
	return costs, nil
}

// checkAdjustable returns an InputError if no limit of p could take a's cost.
func (p *Policy) checkAdjustable(a *Adjustment) error {
	takesPlainCost := func(l limiter.Limit) bool { return !isMoney(l) && !isConcurrency(l) }
	switch money := slices.IndexFunc(p.Limits, isMoney); {
	case slices.ContainsFunc(p.Limits, takesPlainCost):
		return nil
	case money < 0:
		return &InputError{Field: "policy", Detail: fmt.Sprintf("%q has only concurrency limits, which have no usage to adjust: release the lease, or reset the key", p.Name)}
	case a.Cost != 0:
		return &InputError{Field: "cost", Detail: "a money limit takes no plain cost: " + giveAmount(p.Limits[money].UnitName)}
	}
	return nil
}

// adjustedAmounts returns what a adds in each currency, and checks the names of its costs. The additions
// and the subtractions are each priced as a check would be, so an adjustment can undo a check exactly.
func (s *Set) adjustedAmounts(r *rules, a *Adjustment) (Costs, error) {
	amounts := make(Costs)
	for _, sign := range [...]int64{1, -1} {
		costs := a.Costs.withSign(sign)
		priced := false
		for _, name := range r.policy().Prices.costNames() {
			priced = priced || costs[name] > 0
			costs[name] += 0 // an explicit 0 keeps the cost's default from being charged
		}
		check := a.Target.Request()
		check.Costs = &costs
		applied, err := s.Apply(nil, &check, MatchOptions{Lookup: !priced, Override: r.neutralOverride})
		if err != nil {
			return nil, err
		}
		sizes := make(Costs) // several limits may count one currency
		for _, c := range applied[0].LimitCosts() {
			sizes[c.Name] = min(c.Units, limiter.MaxCount)
		}
		for name, size := range sizes {
			amounts[name] += sign * size
		}
	}
	return amounts, nil
}

// neutralOverride returns an override that gives any key the policy's own limits. A blocked or
// unlimited key would otherwise not be priced.
func (r *rules) neutralOverride(_, _ string) *CompiledOverride {
	return r.compileOverride(&Override{Limits: r.policy().Limits})
}
