package doctor

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/policy"
)

// maxNamedPolicies keeps a finding readable if a node has thousands of policies.
const maxNamedPolicies = 5

// Protection returns a note if set has durable quotas that are not protected.
func Protection(set *policy.Set) []Finding {
	var names []string
	for _, c := range diff.Counters(set) {
		if c.IsDurableQuota() && !c.Protected {
			names = append(names, c.Policy)
		}
	}
	names = slices.Compact(names)
	if len(names) == 0 {
		return nil
	}

	list := fmt.Sprintf("%q", names[:min(len(names), maxNamedPolicies)])
	if more := len(names) - maxNamedPolicies; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return []Finding{{
		Level: Note, Check: "protect",
		Problem: "a removal or `reset --all` can discard the quotas of these policies: " + list,
		Fix:     "if you bill by them, add `protect: true` (Policy.Protect in Go); see docs/reference/policies.md#protect",
	}}
}
