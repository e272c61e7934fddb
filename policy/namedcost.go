package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// NamedCost configures one of the [Costs] for the limits of a policy. The other
// rules of [Cost] do not apply to the limits that take it.
type NamedCost struct {
	// Name is the name in checks and settlements, in the form of a policy's name. The currency of
	// a money limit is valid with only a Default of 0, which lets checks without a cost pass for free.
	Name string `json:"name" yaml:"name"`
	// Limits are the names of limits that take this cost, and no other. A limit
	// that has Name as its name or unit need not be listed.
	Limits []string `json:"limits,omitempty" yaml:"limits,omitempty"`
	// Attr is the attribute that holds the cost, if the check does not give it.
	// Empty: none.
	Attr string `json:"attr,omitempty" yaml:"attr,omitempty"`
	// Default is the cost if neither gives it. It may be 0. Nil: 1, or 0 in a price.
	Default *int64 `json:"default,omitempty" yaml:"default,omitempty"`
	// Max is the highest cost of one check. A check that costs more is denied, like
	// one that exceeds a limit's capacity. It does not bound settlements or soft limits.
	// Nil: none.
	Max *int64 `json:"max,omitempty" yaml:"max,omitempty"`
}

// defaultCost returns the cost of a request that gives none.
func (n *NamedCost) defaultCost() int64 {
	if n.Default == nil {
		return 1
	}
	return *n.Default
}

// forRequest returns the cost in v's attribute n.Attr, or else the default. v is nil for a check
// without attributes.
func (n *NamedCost) forRequest(v *view) (int64, error) {
	if n.Attr != "" && v != nil {
		if written := v.Attr(n.Attr); written != "" {
			return attributeCost(n.Attr, written, 0)
		}
	}
	return n.defaultCost(), nil
}

// named returns the entry of c.Named that applies to a limit, or nil.
func (c *Cost) named(l LimitCost) *NamedCost {
	for _, name := range [...]string{l.Name, l.Unit} {
		for i := range c.Named {
			if name != "" && c.Named[i].Name == name {
				return &c.Named[i]
			}
		}
	}
	return nil
}

// cloneNamed returns a deep copy of costs.
func cloneNamed(costs []NamedCost) []NamedCost {
	costs = slices.Clone(costs)
	for i := range costs {
		n := &costs[i]
		n.Limits = slices.Clone(n.Limits)
		if n.Default != nil {
			n.Default = new(*n.Default)
		}
		if n.Max != nil {
			n.Max = new(*n.Max)
		}
	}
	return costs
}

// validateNamedCosts validates p.Cost.Named. The fields are relative to p.Cost.
func (p *Policy) validateNamedCosts(report reportFunc) {
	assigned := make(map[string]bool)
	for i := range p.Cost.Named {
		n := &p.Cost.Named[i]
		report := report.under(indexed("named", i))
		n.validate(report)
		for j, name := range n.Limits {
			p.checkAssigned(name, assigned, indexed("limits", j), report)
		}
		var takers []limiter.Limit
		for j := range p.Limits {
			if l := &p.Limits[j]; p.Cost.named(p.limitCost(l)) == n {
				takers = append(takers, *l)
			}
		}
		checkCostFits(n.defaultCost(), takers, p.Name, "default", report)
		switch {
		case !ValidName(n.Name):
			report("name", "%s, got %q", NameRule, clip(n.Name))
		case p.Cost.named(LimitCost{Name: n.Name}) != n:
			report("name", "%q is already the name of another cost of this policy", n.Name)
		case p.namesMoney(n.Name):
			if !n.isOnlyZero() {
				report("name", "%q names a money limit or its currency, which is charged by prices or amounts: it can only have default: 0", n.Name)
			}
		case len(takers) == 0 && len(n.Limits) == 0 && !slices.Contains(p.Prices.costNames(), n.Name):
			report("name", "no limit takes the cost %q: use the name or unit of a limit, or list the limits that take it under limits", n.Name)
		}
	}
}

// validate validates the settings of n that do not depend on the limits.
func (n *NamedCost) validate(report reportFunc) {
	if n.Attr != "" {
		if _, err := namedSource(KeyAttr, n.Attr); err != nil {
			report("attr", "%v", err)
		}
	}
	if d := n.defaultCost(); d < 0 || d > limiter.MaxCount {
		report("default", "must be 0 to %d, got %d", int64(limiter.MaxCount), d)
	}
	switch {
	case n.Max == nil:
	case *n.Max < 1 || *n.Max > limiter.MaxCount:
		report("max", "must be 1 to %d, got %d", int64(limiter.MaxCount), *n.Max)
	case *n.Max < n.defaultCost():
		report("max", "must be at least the default of %d, got %d", n.defaultCost(), *n.Max)
	}
}

// checkAssigned validates one entry of NamedCost.Limits, and adds it to assigned.
func (p *Policy) checkAssigned(name string, assigned map[string]bool, field string, report reportFunc) {
	switch l := p.LimitNamed(name); {
	case l == nil || name == "":
		var names []string
		for i := range p.Limits {
			names = append(names, p.limitName(&p.Limits[i]))
		}
		report(field, "must name one of the policy's limits (%s), got %q%s", listNames(names), clip(name), didYouMean(name, names))
	case isConcurrency(*l):
		report(field, "%q is a concurrency limit, which takes one slot and no cost", clip(name))
	case isMoney(*l):
		report(field, "%q is a money limit, which is charged by prices or amounts", clip(name))
	case assigned[name]:
		report(field, "%q is listed twice: a limit takes one cost", clip(name))
	}
	assigned[name] = true
}
