package policy

// WithUnits returns a copy of a for a request that has already been charged in part. units has an
// element for each limit of a.Plan: what remains to be charged, or a negative number to leave that
// limit out. At least one limit must remain.
func (a *Applied) WithUnits(units []int64) Applied {
	whole := a.Plan
	plan := &Plan{policy: whole.policy.withLimits(nil)}
	costs := new(appliedCosts)
	if a.costs != nil {
		*costs = *a.costs
		costs.limits = nil
	}
	for i, n := range units {
		if n < 0 {
			continue
		}
		limit := &whole.policy.Limits[i]
		plan.policy.Limits = append(plan.policy.Limits, *limit)
		plan.names = append(plan.names, whole.names[i])
		plan.charge = append(plan.charge, whole.charge[i])
		plan.durable = plan.durable || limit.Durable

		cost := whole.policy.limitCost(limit)
		if a.costs != nil {
			cost = a.costs.limits[i]
		}
		cost.Units = n
		costs.limits = append(costs.limits, cost)
	}
	rest := *a
	rest.Plan = plan
	rest.costs = costs
	// These are indexes into the whole plan, and the earlier charge has answered for them.
	rest.missingCost = 0
	rest.unpaid = 0
	return rest
}
