package policyset

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// MatchAhead appends the policies that the node will apply to r, and reads the same parts of r. It
// leaves errors for the node to report. A missing price does not stop it, because a pause needs
// none, and nor does a key that is unlimited by a run-time override.
func MatchAhead(buf []policy.Applied, set *policy.Set, r *policy.Request) []policy.Applied {
	applied, err := set.Apply(buf, r, policy.MatchOptions{})
	if err != nil {
		applied, _ = set.Apply(buf, r, policy.MatchOptions{Lookup: true})
	}
	return applied
}

// TakesSlots reports whether any of the applied policies has a concurrency limit.
func TakesSlots(applied []policy.Applied) bool {
	return slices.ContainsFunc(applied, func(p policy.Applied) bool { return !p.CooldownOnly && p.Plan.Concurrency() })
}

// AllLimits returns the limits of p, then those of its tiers, and then those of its overrides.
func AllLimits(p *policy.Policy) []limiter.Limit {
	all := slices.Clone(p.Limits)
	for i := range p.Tiers.Sets {
		all = append(all, p.Tiers.Sets[i].Limits...)
	}
	for i := range p.Overrides {
		all = append(all, p.Overrides[i].Limits...)
	}
	return all
}

// AnyLimit reports whether a limit of p, of its tiers or of its overrides satisfies f.
func AnyLimit(p *policy.Policy, f func(limiter.Limit) bool) bool {
	found := slices.ContainsFunc(p.Limits, f)
	for i := range p.Tiers.Sets {
		found = found || slices.ContainsFunc(p.Tiers.Sets[i].Limits, f)
	}
	for i := range p.Overrides {
		found = found || slices.ContainsFunc(p.Overrides[i].Limits, f)
	}
	return found
}
