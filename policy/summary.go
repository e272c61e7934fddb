package policy

import (
	"slices"
	"sync"

	"github.com/murmurate/murmurate/limiter"
)

// LimitSummary says which limits the keys of a policy can have. Overrides that differ only in their
// counts do not make it larger. It is only for reading.
type LimitSummary struct {
	// Forms has the policy's own limits, then those of its tiers, and then those of its configured overrides.
	// It leaves out a limit if an earlier one has the same name and Tag, and is durable and billed alike.
	Forms []limiter.Limit
	// GroupForms is like Forms, but only for the overrides of prefixes and networks.
	GroupForms []limiter.Limit
	// BlocksNetwork is set if a configured override blocks a network.
	BlocksNetwork bool

	// groups has those overrides of prefixes and networks that can add a variant to a lookup, in configured order.
	groups []*Override
}

// LimitSummary returns the summary of the named policy. It is empty if the set has no such policy.
func (s *Set) LimitSummary(policyName string) *LimitSummary {
	r, ok := s.byName[policyName]
	if !ok {
		return new(LimitSummary)
	}
	summary, ok := s.summaries.Load(r)
	if !ok {
		summary, _ = s.summaries.LoadOrStore(r, sync.OnceValue(r.summarizeLimits))
	}
	return summary.(func() *LimitSummary)()
}

// summarizeLimits reads every override of r.
func (r *rules) summarizeLimits() *LimitSummary {
	p := r.policy()
	forms := limiter.NewLimitForms(1)
	forms.Add(p.Limits...)
	for i := range p.Tiers.Sets {
		forms.Add(p.Tiers.Sets[i].Limits...)
	}

	summary := new(LimitSummary)
	groupForms := limiter.NewLimitForms(1)
	variants := make(map[variantSource]*limiter.LimitForms)
	for i := range p.Overrides {
		o := &p.Overrides[i]
		forms.Add(o.Limits...)
		if o.Key != "" {
			continue
		}
		groupForms.Add(o.Limits...)
		if o.Blocked && o.CIDR != "" {
			summary.BlocksNetwork = true
		}
		if r.addVariants(variants, o) {
			summary.groups = append(summary.groups, o)
		}
	}
	summary.Forms = slices.Clip(forms.Limits)
	summary.GroupForms = slices.Clip(groupForms.Limits)
	return summary
}

// variantSource is a class of variants that a lookup either considers or rules out as a whole.
type variantSource struct {
	tier      int
	isNetwork bool
}

// addVariants adds the limits that o gives in each tier to those of earlier overrides. It reports whether any
// is new, and early enough that a lookup still has room for it.
func (r *rules) addVariants(earlier map[variantSource]*limiter.LimitForms, o *Override) (isNew bool) {
	for tier := range r.plans {
		source := variantSource{tier: tier, isNetwork: o.CIDR != ""}
		if earlier[source] == nil {
			earlier[source] = limiter.NewLimitForms(r.maxVariants())
		}
		for _, form := range r.formsOf(o, &targetFacts{tier: tier, hasTier: true}) {
			if earlier[source].Add(replacement(form, r.policy().LimitNamed(form.Name))) {
				isNew = true
			}
		}
	}
	return isNew
}
