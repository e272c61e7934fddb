package restapi

import (
	"regexp"
	"slices"

	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/policy"
)

// redacted replaces a secret value. An absent value would mean "any value".
const redacted = wire.Redacted

// credentialName matches the names of fields that usually carry credentials.
var credentialName = regexp.MustCompile(`(?i)auth|cookie|credential|jwt|key|pass|secret|session|sig|token`)

// redact hides every value that earns an exemption, wherever it appears, and
// the credentials that policies match on. Other match values only select
// limits, so they stay. It does not write to the slices of the policies.
func redact(policies []policyJSON) {
	exempting := make(map[string]bool)
	for i := range policies {
		p := &policies[i]
		p.Exempt = slices.Clone(p.Exempt)
		for j := range p.Exempt {
			redactMatch(&p.Exempt[j].Match, func(f policy.Field) bool {
				exempting[f.Value] = true
				return true
			})
		}
	}
	secret := func(f policy.Field) bool { return exempting[f.Value] || credentialName.MatchString(f.Name) }
	for i := range policies {
		redactMatch(&policies[i].Match, secret)
		if c := policies[i].Cooldown; c != nil && c.Covers != nil {
			c.Covers = new(*c.Covers)
			redactMatch(c.Covers, secret)
		}
	}
}

// redactMatch replaces the values in m for which secret returns true. It copies m's slices
// first.
func redactMatch(m *policy.Match, secret func(policy.Field) bool) {
	for _, fields := range []*[]policy.Field{&m.Header, &m.Query, &m.Attribute} {
		*fields = slices.Clone(*fields)
		for i, f := range *fields {
			if f.Value != "" && secret(f) {
				(*fields)[i].Value = redacted
			}
		}
	}
	for _, fields := range []*[]policy.RegexField{&m.HeaderRegex, &m.QueryRegex, &m.AttributeRegex} {
		*fields = slices.Clone(*fields)
		for i, f := range *fields {
			if secret(policy.Field{Name: f.Name, Value: f.Regex}) {
				(*fields)[i].Regex = redacted
			}
		}
	}
}
