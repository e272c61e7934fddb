package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// isUndecidedQuota reports whether l is a quota that does not say where its counts are kept.
func isUndecidedQuota(l limiter.Limit) bool {
	return l.Algorithm == limiter.Quota && !l.Durable && !l.InMemory
}

// undecidedQuotas returns such limits of p, its tiers and its overrides.
func (p *Policy) undecidedQuotas() []*limiter.Limit { return p.limitsWhere(isUndecidedQuota) }

// withDurableQuotas returns a clone of p in which the quotas are durable, unless they are InMemory.
func (p *Policy) withDurableQuotas() Policy {
	own := p.clone()
	for _, l := range own.undecidedQuotas() {
		l.Durable = true
	}
	return own
}

// limitsWhere returns the limits of p, its tiers and its overrides that satisfy keep.
func (p *Policy) limitsWhere(keep func(limiter.Limit) bool) (found []*limiter.Limit) {
	collect := func(limits []limiter.Limit) {
		for i := range limits {
			if keep(limits[i]) {
				found = append(found, &limits[i])
			}
		}
	}
	collect(p.Limits)
	for i := range p.Tiers.Sets {
		collect(p.Tiers.Sets[i].Limits)
	}
	for i := range p.Overrides {
		collect(p.Overrides[i].Limits)
	}
	return found
}

// policiesInMemory returns clones of policies in which the quotas are InMemory, unless they are Durable.
// It returns nil if that changes none.
func policiesInMemory(policies []Policy) (clones []Policy) {
	if !slices.ContainsFunc(policies, func(p Policy) bool { return len(p.undecidedQuotas()) > 0 }) {
		return nil
	}
	for i := range policies {
		p := policies[i].clone()
		p.Cost.Named = cloneNamed(p.Cost.Named)
		for _, l := range p.undecidedQuotas() {
			l.InMemory = true
		}
		clones = append(clones, p)
	}
	return clones
}

// WithQuotasInMemory returns s as if each quota that was given without Durable had InMemory. It is for
// tests that have no data directory. It returns s if a setting such as Protect needs a durable quota.
func (s *Set) WithQuotasInMemory() *Set {
	if s.inMemory == nil {
		return s
	}
	set, err := NewSet(s.inMemory...)
	if err != nil {
		return s
	}
	return set
}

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
