package httpapi

import (
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// redact hides the secret values of policies. It does not write to their slices.
func redact(policies []policyJSON) {
	conditions := make([]policy.ConcealConditions, len(policies))
	for i := range policies {
		p := &policies[i]
		conditions[i] = policy.ConcealConditions{Match: &p.Match, Exempt: &p.Exempt}
		if p.Cooldown != nil {
			conditions[i].Covers = &p.Cooldown.Covers
		}
	}
	policy.ConcealValues(conditions, wire.Redacted)
}
