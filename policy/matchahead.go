package policy

import (
	"slices"
)

// MatchAhead appends the policies that the node will apply to r, and reads the same parts of r. It
// leaves errors for the node to report. A missing price does not stop it, because a pause needs
// none, and nor does a key that is unlimited by a run-time override.
func MatchAhead(buf []Applied, set *Set, r *Request) []Applied {
	applied, err := set.Apply(buf, r, MatchOptions{})
	if err != nil {
		applied, _ = set.Apply(buf, r, MatchOptions{Lookup: true})
	}
	return applied
}

// TakesSlots reports whether any of the applied policies has a concurrency limit.
func TakesSlots(applied []Applied) bool {
	return slices.ContainsFunc(applied, func(p Applied) bool { return !p.CooldownOnly && p.Plan.Concurrency() })
}
