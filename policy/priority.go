package policy

import "github.com/murmurate/murmurate/limiter"

// newPlan is NewPlan for p with other limits. The tiers must be compiled first.
func (r *rules) newPlan(p *Policy, limits []limiter.Limit) *Plan {
	plan := NewPlan(p.withLimits(limits))
	r.markLowPriority(plan)
	if r.inline != "" {
		plan.markInline()
	}
	return plan
}

// markLowPriority marks each bucket of plan that has the burst of one tier, while another tier has
// a larger burst on the same counter and at the same rate. Any other burst is an override's, and
// lowers the limit instead.
func (r *rules) markLowPriority(plan *Plan) {
	for i := range plan.charge {
		c := &plan.charge[i]
		var equal, larger bool
		for _, tier := range r.plans {
			for _, other := range tier.charge {
				if other.Tag == c.Tag && other.Limit.Count == c.Limit.Count {
					equal = equal || other.Limit.Capacity() == c.Limit.Capacity()
					larger = larger || other.Limit.Capacity() > c.Limit.Capacity()
				}
			}
		}
		c.LowPriority = equal && larger
	}
}
