package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// LimitCost says which of a request's [Costs] one limit takes, and what it is charged.
type LimitCost struct {
	// Name is the name of the cost that the limit takes. It is empty for a
	// concurrency limit.
	Name string
	// Unit is the name of the cost that it takes if there is none called Name.
	// Empty: no other.
	Unit string
	// Units is what the limit is charged.
	Units int64

	overMax bool // Units exceeds NamedCost.Max
}

// beyondCapacity is a cost that every limit denies, with limiter.Never.
const beyondCapacity = 2 * limiter.MaxCount

// limitCost returns the names of the costs that l takes. l is a limit of p, or
// replaces one in a tier or an override.
func (p *Policy) limitCost(l *limiter.Limit) LimitCost {
	if isConcurrency(*l) {
		return LimitCost{}
	}
	name := p.limitName(l)
	for i := range p.Cost.Named {
		if n := &p.Cost.Named[i]; slices.Contains(n.Limits, name) {
			return LimitCost{Name: n.Name}
		}
	}
	return LimitCost{Name: name, Unit: p.unitOf(l).String()}
}

// unitOf returns what l counts. Requests may mean that no unit was set. In that case unitOf uses
// the unit of p's limit with the same name, or else the name itself if it is a unit, such as
// "tokens".
func (p *Policy) unitOf(l *limiter.Limit) limiter.Unit {
	if l.Unit != limiter.Requests {
		return l.Unit
	}
	if own := p.LimitNamed(l.Name); own != nil && own.Unit != limiter.Requests {
		return own.Unit
	}
	unit, _ := limiter.ParseUnit(p.limitName(l))
	return unit
}

// LimitCost returns the names of the costs that l takes in the named policy,
// which s need not hold. Units is 0.
func (s *Set) LimitCost(policyName string, l *limiter.Limit) LimitCost {
	if r, ok := s.byName[policyName]; ok {
		return r.policy().limitCost(l)
	}
	return (&Policy{Name: policyName}).limitCost(l)
}

// LimitCosts returns the cost of each limit of a.Plan, for reading only. It is
// nil if neither the request nor the policy has named costs: a.Cost then applies
// to every limit.
func (a *Applied) LimitCosts() []LimitCost {
	if a.costs == nil {
		return nil
	}
	return *a.costs
}

// Charges appends to buf what each limit of a.Plan is charged.
func (a *Applied) Charges(buf []limiter.Charge) []limiter.Charge {
	start := len(buf)
	buf = a.Plan.Charges(buf, a.Cost)
	for i, c := range a.LimitCosts() {
		if buf[start+i].Cost = c.Units; c.overMax {
			buf[start+i].Cost = beyondCapacity
		}
	}
	return buf
}

// setCosts gives each limit of a its own cost, if the request or the policy p has
// named costs. v is nil for a check without attributes.
func (a *Applied) setCosts(p *Policy, v *view, o *MatchOptions) error {
	if len(o.Costs) == 0 && len(p.Cost.Named) == 0 {
		return nil
	}
	return a.resolveCosts(p, v, o)
}

// resolveCosts takes each cost from the check, or else from the policy's named
// costs, or else from a.Cost.
func (a *Applied) resolveCosts(p *Policy, v *view, o *MatchOptions) (err error) {
	limits := a.Plan.policy.Limits
	costs := make([]LimitCost, len(limits))
	for i := range costs {
		c := &costs[i]
		*c = p.limitCost(&limits[i])
		named := p.Cost.named(*c)
		switch units, given := o.Costs.Of(*c); {
		case isConcurrency(limits[i]):
			c.Units = 1
		case given:
			c.Units = units
		case named == nil || o.Cost != 0:
			c.Units = a.Cost
		default:
			if c.Units, err = named.forRequest(v); err != nil {
				return err
			}
		}
		c.overMax = named != nil && named.Max != nil && c.Units > *named.Max
	}
	a.costs = &costs
	return nil
}
