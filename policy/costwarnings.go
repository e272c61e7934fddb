package policy

import (
	"fmt"

	"github.com/murmurate/murmurate/limiter"
)

// costWarnings reports one cost that is charged in several units, and a named
// default that a tier or an override can never admit.
func (p *Policy) costWarnings() []Warning {
	warnings := p.mixedUnitWarnings()
	for i := range p.Tiers.Sets {
		warnings = append(warnings, p.defaultCostWarnings(p.Tiers.Sets[i].Limits, indexed("tiers.sets", i))...)
	}
	for i := range p.Overrides {
		warnings = append(warnings, p.defaultCostWarnings(p.Overrides[i].Limits, indexed("overrides", i))...)
	}
	return warnings
}

// mixedUnitWarnings warns if the limits without a named cost count different units.
func (p *Policy) mixedUnitWarnings() []Warning {
	var first *limiter.Limit
	for i := range p.Limits {
		l := &p.Limits[i]
		switch {
		case isConcurrency(*l) || isMoney(*l) || p.Cost.named(p.limitCost(l)) != nil:
		case first == nil:
			first = l
		case p.unitOf(l) != p.unitOf(first):
			example := max(p.unitOf(first), p.unitOf(l))
			if example == requestsUnit {
				example = min(p.unitOf(first), p.unitOf(l))
			}
			return []Warning{{indexed("limits", i), fmt.Sprintf(
				"counts %s and limit %q counts %s, but a single cost is charged to both; "+
					"add cost: {named: [{name: %s}]} to the policy, and pass costs instead of cost in checks and settlements",
				p.unitOf(l), p.limitName(first), p.unitOf(first), example)}}
		}
	}
	return nil
}

// defaultCostWarnings warns about each of limits that holds less than the default of its named cost.
func (p *Policy) defaultCostWarnings(limits []limiter.Limit, path string) []Warning {
	var warnings []Warning
	for i := range limits {
		l := &limits[i]
		if n := p.Cost.named(p.limitCost(l)); n != nil && !l.Soft && l.Capacity() > 0 && n.defaultCost() > l.Capacity() {
			warnings = append(warnings, Warning{indexed(path+".limits", i), fmt.Sprintf(
				"holds %d, so it denies every request with the default of %d for cost %q: raise the limit or lower the default",
				l.Capacity(), n.defaultCost(), n.Name)})
		}
	}
	return warnings
}

// sameCost reports whether two limits are meant to be charged alike, so that they can be
// compared. Two limits of tokens or bytes over one period, such as input and output, are not.
func (p *Policy) sameCost(a, b *limiter.Limit) bool {
	unit := p.unitOf(a)
	return unit == p.unitOf(b) && p.Cost.named(p.limitCost(a)) == p.Cost.named(p.limitCost(b)) &&
		(unit == requestsUnit || isMoney(*a) || a.Period != b.Period)
}
