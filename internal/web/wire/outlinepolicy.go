package wire

import (
	"reflect"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/limits/sourcetext"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// outlinePolicy is a policy in an encoded outline. A client drops a policy that it finds invalid,
// and with it the custom denial and the failure mode. So each release reads a form that it knows.
type outlinePolicy struct {
	// Policy is what release 0.2 reads.
	policy.Policy
	// Share is set if the failure mode is Share. That is sent as Local, which a client treats in the same way.
	Share bool `json:",omitempty"`
	// Exact is what release 0.3 reads, if that differs from Policy.
	Exact *policy.Policy `json:",omitempty"`
	// Full is what releases 0.4 and 0.5 read, if that differs from what release 0.3 reads.
	Full *policy.Policy `json:",omitempty"`
	// Trimmed is the policy itself, if it uses trim().
	Trimmed *policy.Policy `json:",omitempty"`
	// Cycles are the anchors that are billing cycles. No form of the policy has them, because release 0.4
	// would take them for days, which a yearly limit cannot have.
	Cycles []policy.AnchorFrom `json:",omitempty"`
}

// simplify derives the forms for older clients from the embedded policy.
func (p *outlinePolicy) simplify() {
	full := forRelease05(&p.Policy)
	if !reflect.DeepEqual(full, p.Policy) {
		p.Trimmed = new(p.Policy)
	}
	exact := forRelease03(&full)
	p.Policy = forRelease02(&exact)
	if !reflect.DeepEqual(full, exact) {
		p.Full = &full
	}
	if !reflect.DeepEqual(exact, p.Policy) {
		p.Exact = &exact
	}
}

// forRelease05 returns p without trim() around its sources.
func forRelease05(p *policy.Policy) policy.Policy {
	simple := *p
	simple.Key = slices.Clone(p.Key)
	for i, entry := range simple.Key {
		simple.Key[i] = sourcetext.WithoutTrim(entry)
	}
	simple.Tiers.By = sourcetext.WithoutTrim(p.Tiers.By)
	simple.Prices.By = sourcetext.WithoutTrim(p.Prices.By)
	return simple
}

// forRelease03 returns p with months for quarters, and with its own limits for unlimited tiers.
func forRelease03(p *policy.Policy) policy.Policy {
	simple := changeLimits(p, func(l *limiter.Limit) {
		if l.Calendar == limiter.Quarter {
			l.Calendar = limiter.Month
		}
	})
	for i := range simple.Tiers.Sets {
		if tier := &simple.Tiers.Sets[i]; tier.Unlimited {
			tier.Unlimited = false
			tier.Limits = slices.Clone(simple.Limits)
			for j := range tier.Limits {
				tier.Limits[j].Counter = "" // a tier's limit cannot name one
			}
		}
	}
	return simple
}

// forRelease02 returns p without named units, lifetime quotas and anchored weeks.
func forRelease02(p *policy.Policy) policy.Policy {
	replaced := false
	simple := changeLimits(p, func(l *limiter.Limit) {
		anchoredWeek := l.Calendar == limiter.Week && l.Anchor != 0
		if l.UnitName != "" || l.Calendar == limiter.Lifetime || anchoredWeek {
			*l = limiter.Limit{Name: l.Name, Algorithm: limiter.FixedWindow, Count: l.Count, Period: time.Hour, Durable: l.Durable}
			replaced = true
		}
	})
	if replaced {
		simple.Cost = policy.Cost{} // a named cost may depend on the unit
	}
	return simple
}

// changeLimits returns a copy of p in which change has edited each limit, including those of tiers.
func changeLimits(p *policy.Policy, change func(*limiter.Limit)) policy.Policy {
	changed := func(limits []limiter.Limit) []limiter.Limit {
		limits = slices.Clone(limits)
		for i := range limits {
			change(&limits[i])
		}
		return limits
	}
	result := *p
	result.Limits = changed(p.Limits)
	result.Tiers.Sets = slices.Clone(p.Tiers.Sets)
	for i := range result.Tiers.Sets {
		result.Tiers.Sets[i].Limits = changed(p.Tiers.Sets[i].Limits)
	}
	return result
}
