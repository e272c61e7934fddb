package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// hasDurableLimit reports whether p, a tier or a configured override has a durable limit.
func (p *Policy) hasDurableLimit() bool { return len(p.durableLimits()) > 0 }

// Durable returns the names (policy/limit) of the limits whose counters are kept on disk,
// including those of tiers and overrides, in order and without duplicates.
func (s *Set) Durable() []string {
	var names []string
	note := func(p *Plan) {
		for i, name := range p.names {
			if p.policy.Limits[i].Durable && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	for _, r := range s.rules {
		for _, plan := range r.plans {
			note(plan)
		}
		for i := range r.policy().Overrides {
			o := &r.policy().Overrides[i]
			if slices.ContainsFunc(o.Limits, func(l limiter.Limit) bool { return l.Durable }) {
				note(NewPlan(r.policy().withLimits(replaceLimits(r.policy(), o.Limits))))
			}
		}
	}
	return names
}
