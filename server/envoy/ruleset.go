package envoy

import (
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// ruleSet is a rules.Set with the label of each domain, so that a call need not build it.
type ruleSet struct{ domains map[string]domain }

type domain struct {
	rules *rules.Domain // nil if the domain is unknown
	label string
}

func newRuleSet(set *rules.Set) *ruleSet {
	if set == nil {
		return nil
	}
	domains := make(map[string]domain)
	for _, d := range set.Domains() {
		domains[d.Name()] = domain{d, policy.EnvoyLabel(d.Label())}
	}
	return &ruleSet{domains}
}

// empty and domain accept a nil set.
func (r *ruleSet) empty() bool { return r == nil || len(r.domains) == 0 }

func (r *ruleSet) domain(name string) domain {
	if r != nil {
		if d, ok := r.domains[name]; ok {
			return d
		}
	}
	return domain{label: policy.LabelEnvoyUnknown}
}
