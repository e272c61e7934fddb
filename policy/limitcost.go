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
	free    bool // the limit counts money, and all prices of the request are 0
}

// appliedCosts holds the separate costs of an Applied.
type appliedCosts struct {
	limits []LimitCost
	quote  *Quote // nil without prices
}

// requestsUnit is the name of the default unit, and of the cost that its limits take.
const requestsUnit = "requests"

// beyondCapacity is a cost that every hard limit denies, with limiter.Never.
const beyondCapacity = 2 * limiter.MaxCount

// limitCost returns the names of the costs that l takes. l is a limit of p, or
// replaces one in a tier or an override.
func (p *Policy) limitCost(l *limiter.Limit) LimitCost {
	if isConcurrency(*l) {
		return LimitCost{}
	}
	if l.Unit == limiter.Money {
		return LimitCost{Name: l.UnitLabel()}
	}
	name := p.limitName(l)
	for i := range p.Cost.Named {
		if n := &p.Cost.Named[i]; slices.Contains(n.Limits, name) {
			return LimitCost{Name: n.Name}
		}
	}
	return LimitCost{Name: name, Unit: p.unitOf(l)}
}

// unitOf returns what l counts. Requests may mean that no unit was set. In that case unitOf uses
// the unit of p's limit with the same name, or else the name itself if it is a unit, such as
// "tokens".
func (p *Policy) unitOf(l *limiter.Limit) string {
	if l.Unit != limiter.Requests {
		return l.UnitLabel()
	}
	if own := p.LimitNamed(l.Name); own != nil && own.Unit != limiter.Requests && own.Unit != limiter.Money {
		return own.UnitLabel()
	}
	unit, _ := limiter.ParseUnit(p.limitName(l))
	return unit.String()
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
// nil if neither the request nor the policy has named costs or money: a.Cost then
// applies to every limit.
func (a *Applied) LimitCosts() []LimitCost {
	if a.costs == nil {
		return nil
	}
	return a.costs.limits
}

// Charges appends to buf what each limit of a.Plan is charged.
func (a *Applied) Charges(buf []limiter.Charge) []limiter.Charge {
	start := len(buf)
	buf = a.Plan.Charges(buf, a.Cost)
	for i, c := range a.LimitCosts() {
		charge := &buf[start+i]
		charge.Cost = c.Units
		if c.overMax && !charge.Limit.Soft {
			charge.Cost = beyondCapacity
		}
		if c.free && charge.Cost == 0 && !a.CooldownOnly {
			*charge = freeCharge(charge)
		}
	}
	for i := start; a.CooldownOnly && i < len(buf); i++ {
		buf[i].Cost = 0
		buf[i].CooldownOnly = true
	}
	return buf
}

// freeCharge returns a charge of nothing in place of c, which passes even if c's budget is spent.
// Its limit is soft, so it still obeys a pause.
func freeCharge(c *limiter.Charge) limiter.Charge {
	l := *c.Limit
	if !l.Algorithm.Windowed() {
		// Only windows can be soft, so one that is never charged stands in for the limit.
		l = limiter.Limit{
			Name: l.Name, Counter: l.Counter, Algorithm: limiter.FixedWindow,
			Count: l.Count, Period: l.Period, Unit: l.Unit, UnitName: l.UnitName,
		}
	}
	l.Soft = true
	clear(l.NotifyAt[:])
	return limiter.Charge{Limit: &l, Tag: c.Tag, Origin: c.Origin, Group: c.Group}
}

// setCosts gives each limit of a its own cost, if the request or the policy has
// named costs. v is nil for a check without attributes.
func (a *Applied) setCosts(r *rules, v *view, o *MatchOptions) error {
	if len(o.Costs) == 0 && !r.namedCosts {
		return nil
	}
	return a.resolveCosts(r, v, o)
}

// resolveCosts takes each cost from the check, or else from the policy's named
// costs, or else from a.Cost.
func (a *Applied) resolveCosts(r *rules, v *view, o *MatchOptions) (err error) {
	p := r.policy()
	limits := a.Plan.policy.Limits
	costs := make([]LimitCost, len(limits))
	for i := range costs {
		c := &costs[i]
		*c = p.limitCost(&limits[i])
		named := p.Cost.named(*c)
		switch units, given := o.Costs.Of(*c); {
		case isConcurrency(limits[i]):
			c.Units = 1
		case given, limits[i].Unit == limiter.Money:
			c.Units = units
		case named == nil || o.Cost != 0:
			c.Units = a.Cost
		default:
			c.Units, err = named.forRequest(v)
			if err != nil {
				return err
			}
		}
		c.overMax = named != nil && named.Max != nil && c.Units > *named.Max
	}
	a.costs = &appliedCosts{limits: costs}
	if r.money {
		return a.setAmounts(r, v, o)
	}
	return nil
}
