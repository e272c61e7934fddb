package config

import (
	"io"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/policy"
)

// Hidden replaces the value of a secret in output.
const Hidden = "(hidden)"

const maskedSecret = Hidden + " is how config print masks a secret: put the secret here"

// Redacted returns a copy of c with [Hidden] in place of every secret that is set,
// including the keys of overrides, the values of exemptions and the credentials that
// policies match on. The copy shares the other parts of the policies with c.
func (c *Config) Redacted() *Config {
	shown := *c
	shown.HTTP.Tokens = hideTokens(c.HTTP.Tokens)
	hide(&shown.HTTP.JWT.Secret)
	shown.HTTP.JWT.Issuers = slices.Clone(c.HTTP.JWT.Issuers)
	for i := range shown.HTTP.JWT.Issuers {
		hide(&shown.HTTP.JWT.Issuers[i].Secret)
	}
	shown.jwtFiles = JWTFiles{} // a key set can hold secrets
	hide(&shown.Cluster.Secret)
	hide(&shown.Cluster.SecondarySecret)
	hide(&shown.Cluster.IdentityKey)
	hide(&shown.GRPC.XDS.Headers)
	shown.Webhook = c.Webhook.hidden()
	for _, tokens := range []*[]string{&shown.HTTP.AuthTokens, &shown.HTTP.CheckTokens} {
		*tokens = slices.Clone(*tokens)
		for i := range *tokens {
			hide(&(*tokens)[i])
		}
	}
	shown.Policies = hideInPolicies(c.Policies)
	return &shown
}

// hide masks a secret, if it is set.
func hide(secret *string) {
	if *secret != "" {
		*secret = Hidden
	}
}

// hideInPolicies returns a copy of policies without their secret values.
func hideInPolicies(policies []Policy) []Policy {
	policies = slices.Clone(policies)
	conditions := make([]policy.ConcealConditions, len(policies))
	for i := range policies {
		p := &policies[i]
		conditions[i] = policy.ConcealConditions{Match: &p.Match, Exempt: &p.Exempt, Covers: &p.Cooldown.Covers}
		p.Webhook = p.Webhook.hidden()
		p.Overrides = slices.Clone(p.Overrides)
		for j := range p.Overrides {
			hide(&p.Overrides[j].Key)
			hide(&p.Overrides[j].KeyPrefix)
		}
	}
	policy.ConcealValues(conditions, Hidden)
	return policies
}

// hiddenValues rejects the values that Print has masked. Otherwise anyone could
// earn an exemption or an override by sending the mask.
func (v *validator) hiddenValues() {
	check := func(path string, m *policy.Match) {
		names := []string{".header", ".query", ".attribute"}
		for k, list := range [][]policy.Field{m.Header, m.Query, m.Attribute} {
			for i, f := range list {
				if f.Value == Hidden {
					v.report(indexed(path+names[k], i)+".value", maskedSecret)
				}
			}
		}
		for k, list := range [][]policy.RegexField{m.HeaderRegex, m.QueryRegex, m.AttributeRegex} {
			for i, f := range list {
				if f.Regex == Hidden {
					v.report(indexed(path+names[k]+"_regex", i)+".regex", maskedSecret)
				}
			}
		}
	}
	for i := range v.Policies {
		p := &v.Policies[i]
		path := indexed("policies", i)
		check(path+".match", &p.Match)
		if p.Cooldown.Covers != nil {
			check(path+".cooldown.covers", p.Cooldown.Covers)
		}
		for j := range p.Exempt {
			check(indexed(path+".exempt", j), &p.Exempt[j].Match)
		}
		for j := range p.Overrides {
			switch o := &p.Overrides[j]; Hidden {
			case o.Key:
				v.report(indexed(path+".overrides", j)+".key", maskedSecret)
			case o.KeyPrefix:
				v.report(indexed(path+".overrides", j)+".key_prefix", maskedSecret)
			}
		}
	}
}

// Print writes c as a YAML configuration file with its secrets hidden. Once the secrets
// are restored, Load reads it back to the same Config. The policies of policies_dir are
// written inline, and policies_dir is left empty.
func (c *Config) Print(w io.Writer) error {
	shown := c.Redacted()
	shown.PoliciesDir = ""
	doc, err := shown.yamlDocument()
	if err != nil {
		return err
	}
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := e.Encode(doc); err != nil {
		return err
	}
	return e.Close()
}
