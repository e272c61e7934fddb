package policy

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Plan holds the limits in force for a request, prepared for charging. It is immutable
// and may be shared.
type Plan struct {
	policy   *Policy
	names    []string               // the limits' names in decisions: policy/limit
	charge   []limiter.Charge       // costs are the policy's default
	durable  bool                   // some limit is durable
	cascades []limiter.SpillCascade // the limits that spill into each other
}

// NewPlan returns the plan for p's own limits, without validating p. It ignores
// conditions, tiers and overrides. It copies the limits, so the caller may change them
// later.
func NewPlan(p *Policy) *Plan {
	// One allocation holds all of a plan with one limit, which some checks build.
	memory := &struct {
		plan   Plan
		policy Policy
		limit  [1]limiter.Limit
		name   [1]string
		charge [1]limiter.Charge
	}{policy: *p}
	plan := &memory.plan
	own := &memory.policy
	plan.policy = own
	plan.names = memory.name[:0]
	plan.charge = memory.charge[:0]
	own.Limits = append(memory.limit[:0], p.Limits...)
	own.Cost.Named = cloneNamed(p.Cost.Named)
	escalation := own.Cooldown.escalation()
	group := limiter.Group(own.Name)
	for i := range own.Limits {
		l := &own.Limits[i]
		name := own.Name
		if l.Name == "" {
			l.Name = own.Name
			if len(own.Limits) > 1 {
				l.Counter = cmp.Or(l.Counter, own.Name) // so that derived plans give it the same name
			}
		} else if l.Name != own.Name || (len(own.Limits) > 1 && l.Counter == "") {
			name = own.Name + "/" + l.Name
		}
		plan.names = append(plan.names, name)
		plan.durable = plan.durable || l.Durable
		cost := own.defaultCost()
		if l.Algorithm == limiter.Concurrency {
			cost = 1
		} else if l.Unit == limiter.Money {
			cost = 0
		}
		plan.charge = append(plan.charge, limiter.Charge{
			Limit: l, Tag: l.Tag(), Cost: cost, Group: group,
			Cooldown: own.Cooldown.For, Extend: own.Cooldown.Extend, Escalation: escalation,
		})
	}
	plan.linkSpills()
	return plan
}

// Policy returns the plan's policy with the limits in force, all of them named. The
// caller must not modify it.
func (p *Plan) Policy() *Policy { return p.policy }

// Namespace returns the name that separates the policy's counters from others with the
// same key.
func (p *Plan) Namespace() string { return p.policy.Name }

// OnUnreachable returns the policy's failure mode.
func (p *Plan) OnUnreachable() Unreachable { return p.policy.OnUnreachable }

// Durable reports whether one of the policy's limits is kept on disk.
func (p *Plan) Durable() bool { return p.durable }

// Delays reports whether an admitted request may have to wait; see [Policy.Delays].
func (p *Plan) Delays() bool {
	return p.policy.Delays()
}

// LimitName returns the name that the i-th limit has in decisions.
func (p *Plan) LimitName(i int) string { return p.names[i] }

// Concurrency reports whether the plan has a concurrency limit.
func (p *Plan) Concurrency() bool { return slices.ContainsFunc(p.policy.Limits, isConcurrency) }

// isConcurrency reports whether l is a concurrency limit.
func isConcurrency(l limiter.Limit) bool { return l.Algorithm == limiter.Concurrency }

// Charges appends to buf one charge for each limit. A cost of 0 means the policy's
// default. A concurrency limit is always charged one slot, and a money limit nothing;
// [Applied.Charges] has its amount.
func (p *Plan) Charges(buf []limiter.Charge, cost int64) []limiter.Charge {
	for i := range p.charge { // one by one, which is faster than a bulk copy of so few
		buf = append(buf, p.charge[i])
		if c := &buf[len(buf)-1]; cost > 0 && c.Limit.Algorithm != limiter.Concurrency && c.Limit.Unit != limiter.Money {
			c.Cost = cost
		}
	}
	return buf
}
