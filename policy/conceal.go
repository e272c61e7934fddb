package policy

import (
	"regexp"
	"slices"
)

// This file decides which values of a configuration stay out of output, because they may be
// API keys or other credentials. GET /v1/policies, the outline for Go clients, config print and
// the labels of Envoy rules all follow it.
//
// A value is secret if it earns an exemption, or if the name of its field is that of a credential.
// Other values only select limits. The key of an override is never shown, whatever its source is called.

var credentialName = regexp.MustCompile(`(?i)auth|cookie|credential|jwt|key|pass|secret|session|sig|token`)

// IsCredential reports whether a field of that name usually carries a credential.
func IsCredential(name string) bool { return credentialName.MatchString(name) }

// ConcealConditions points to the parts of one policy that hold values of requests.
type ConcealConditions struct {
	Match  *Match
	Exempt *[]Exemption
	// Covers may be nil, or point to nil.
	Covers **Match
}

// ConcealValues puts mask in place of the secret values of policies. It needs all of a configuration's
// policies, because a value that exempts from one is secret in the others too.
//
// It replaces the slices and the Covers that it changes, so a shallow copy of a policy is safe to pass.
func ConcealValues(policies []ConcealConditions, mask string) {
	exempting := make(map[string]bool)
	for _, p := range policies {
		*p.Exempt = slices.Clone(*p.Exempt)
		for i := range *p.Exempt {
			replace(&(*p.Exempt)[i].Match, mask, func(_, value string) bool {
				exempting[value] = true
				return true
			})
		}
	}

	isSecret := func(name, value string) bool { return exempting[value] || IsCredential(name) }
	for _, p := range policies {
		replace(p.Match, mask, isSecret)
		if p.Covers != nil && *p.Covers != nil {
			*p.Covers = new(**p.Covers)
			replace(*p.Covers, mask, isSecret)
		}
	}
}

// replace masks the secret values and expressions of m. It does not remove them, because an absent
// value means any value.
func replace(m *Match, mask string, isSecret func(name, value string) bool) {
	for _, fields := range []*[]Field{&m.Header, &m.Query, &m.Attribute} {
		*fields = slices.Clone(*fields)
		for i, f := range *fields {
			if f.Value != "" && isSecret(f.Name, f.Value) {
				(*fields)[i].Value = mask
			}
		}
	}
	for _, fields := range []*[]RegexField{&m.HeaderRegex, &m.QueryRegex, &m.AttributeRegex} {
		*fields = slices.Clone(*fields)
		for i, f := range *fields {
			if isSecret(f.Name, f.Regex) {
				(*fields)[i].Regex = mask
			}
		}
	}
}
