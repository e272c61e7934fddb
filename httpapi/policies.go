package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// policyJSON is a policy under the names of the configuration file.
type policyJSON struct {
	Name       string             `json:"name"`
	Match      policy.Match       `json:"match,omitzero"`
	Key        []string           `json:"key,omitempty"`
	RequireKey bool               `json:"require_key,omitempty"`
	Limits     []policy.LimitSpec `json:"limits"`
	Tiers      *tiersJSON         `json:"tiers,omitempty"`
	// Overrides is how many there are: keys can be personal data.
	Overrides     int                `json:"overrides"`
	Exempt        []policy.Exemption `json:"exempt,omitempty"`
	Cost          costJSON           `json:"cost"`
	OnUnreachable string             `json:"on_unreachable"`
	OnCut         string             `json:"on_cut"`
	Shadow        bool               `json:"shadow"`
	Cooldown      *cooldownJSON      `json:"cooldown,omitempty"`
	// DenyStatus is left out if it depends on which limit denies.
	DenyStatus int           `json:"deny_status,omitempty"`
	Deny       policy.Denial `json:"deny,omitzero"`
}

type tiersJSON struct {
	By   string     `json:"by"`
	Sets []tierJSON `json:"sets"`
}

type tierJSON struct {
	Name   string             `json:"name"`
	Limits []policy.LimitSpec `json:"limits"`
}

type costJSON struct {
	Default  int64               `json:"default"`
	ByMethod []policy.MethodCost `json:"by_method,omitempty"`
	Attr     string              `json:"attr,omitempty"`
	Named    []policy.NamedCost  `json:"named,omitempty"`
}

type cooldownJSON struct {
	For    string `json:"for"`
	Extend bool   `json:"extend"`
}

// policies serves GET /v1/policies. Secret values need an admin token even on
// loopback, where a local proxy can make any caller look like an administrator.
func (a *API) policies(w http.ResponseWriter, r *http.Request) {
	_, role := a.tokens.Load().identify(r)
	a.writePolicies(w, r, role)
}

// redactedPolicies serves GET /v1/policies on a listener without administration.
func (a *API) redactedPolicies(w http.ResponseWriter, r *http.Request) {
	a.writePolicies(w, r, roleNone)
}

func (a *API) writePolicies(w http.ResponseWriter, r *http.Request, caller role) {
	if r.Header.Get("Accept") == wire.MediaType {
		a.writeReplies(w, r, nil)
		return
	}
	set := a.node.Policies().Policies()
	answer := struct {
		Policies []policyJSON `json:"policies"`
	}{make([]policyJSON, len(set))}
	for i := range set {
		answer.Policies[i] = shownPolicy(&set[i])
	}
	if caller != roleAdmin {
		redact(answer.Policies)
	}
	writeJSON(w, answer)
}

func shownPolicy(p *policy.Policy) policyJSON {
	return policyJSON{
		Name:          p.Name,
		Match:         p.Match,
		Key:           p.Key,
		RequireKey:    p.RequireKey,
		Limits:        shownLimitSpecs(p),
		Tiers:         shownTiers(&p.Tiers),
		Overrides:     len(p.Overrides),
		Exempt:        p.Exempt,
		Cost:          costJSON{max(p.Cost.Default, 1), p.Cost.ByMethod, p.Cost.Attr, p.Cost.Named},
		OnUnreachable: p.OnUnreachable.String(),
		OnCut:         p.OnCut.String(),
		Shadow:        p.Shadow,
		Cooldown:      shownCooldown(p.Cooldown),
		DenyStatus:    cmp.Or(p.DenyStatus, defaultStatus(p)),
		Deny:          p.Deny,
	}
}

// shownLimitSpecs returns p's own limits, with the sources of their counts.
func shownLimitSpecs(p *policy.Policy) []policy.LimitSpec {
	specs := specsOf(p.Limits)
	for _, c := range p.Counts {
		for i := range specs {
			if len(specs) == 1 || specs[i].Name == cmp.Or(c.Limit, p.Name) {
				specs[i].CountFrom, specs[i].MaxCount = c.From, &c.Max
			}
		}
	}
	return specs
}

// defaultStatus is the status of the denials by p if it sets none: that of quotas,
// or of rates, or 0 if there are both.
func defaultStatus(p *policy.Policy) int {
	switch {
	case !anyLimit(p, func(l limiter.Limit) bool { return l.Algorithm == limiter.Quota }):
		return policy.DefaultDenyStatus
	case !anyLimit(p, func(l limiter.Limit) bool { return l.Algorithm != limiter.Quota }):
		return policy.QuotaDenyStatus
	}
	return 0
}

// anyLimit reports whether a limit of p, of its tiers or of its overrides satisfies f.
func anyLimit(p *policy.Policy, f func(limiter.Limit) bool) bool {
	found := slices.ContainsFunc(p.Limits, f)
	for i := range p.Tiers.Sets {
		found = found || slices.ContainsFunc(p.Tiers.Sets[i].Limits, f)
	}
	for i := range p.Overrides {
		found = found || slices.ContainsFunc(p.Overrides[i].Limits, f)
	}
	return found
}

// shownCooldown is nil if there is none.
func shownCooldown(c policy.Cooldown) *cooldownJSON {
	if c.For == 0 {
		return nil
	}
	return &cooldownJSON{wire.FormatPeriod(c.For), c.Extend}
}

// shownTiers is nil if there are none.
func shownTiers(t *policy.Tiers) *tiersJSON {
	if len(t.Sets) == 0 {
		return nil
	}
	shown := &tiersJSON{By: t.By}
	for i := range t.Sets {
		shown.Sets = append(shown.Sets, tierJSON{t.Sets[i].Name, specsOf(t.Sets[i].Limits)})
	}
	return shown
}

func specsOf(limits []limiter.Limit) []policy.LimitSpec {
	specs := make([]policy.LimitSpec, len(limits))
	for i := range limits {
		specs[i] = wire.LimitSpec(&limits[i])
	}
	return specs
}
