package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// policyJSON is the JSON form of a policy. It uses the names of the configuration file.
type policyJSON struct {
	Name       string            `json:"name"`
	Match      policy.Match      `json:"match,omitzero"`
	Key        []string          `json:"key,omitempty"`
	RequireKey bool              `json:"require_key,omitempty"`
	StoreKeys  bool              `json:"store_keys,omitempty"`
	Protect    bool              `json:"protect,omitempty"`
	KeepUsage  string            `json:"keep_usage,omitempty"`
	Limits     policy.LimitSpecs `json:"limits"`
	Tiers      *tiersJSON        `json:"tiers,omitempty"`
	// Overrides is only their number, because keys can be personal data.
	Overrides     int                `json:"overrides"`
	Exempt        []policy.Exemption `json:"exempt,omitempty"`
	Cost          costJSON           `json:"cost"`
	Prices        policy.Prices      `json:"prices,omitzero"`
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
	Name      string            `json:"name"`
	Limits    policy.LimitSpecs `json:"limits"`
	Unlimited bool              `json:"unlimited,omitempty"`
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
	// Then continues the list that a file has in "for". Here "for" is always one duration.
	Then        []string      `json:"then,omitempty"`
	ForgetAfter string        `json:"forget_after,omitempty"`
	Covers      *policy.Match `json:"covers,omitempty"`
}

// policies serves GET /v1/policies. Secret values need an admin token even on
// loopback, where a local proxy can make any caller look like an administrator.
func (a *API) policies(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Accept") == wire.MediaType {
		a.writeReplies(w, r, nil)
		return
	}
	set := a.node.Policies()
	policies := set.Policies()
	response := struct {
		Policies []policyJSON `json:"policies"`
	}{make([]policyJSON, len(policies))}
	for i := range policies {
		p := &policies[i]
		response.Policies[i] = newPolicyJSON(p, set.LimitSummary(p.Name).Forms)
	}
	if a.public || !a.caller.May(access.Manage) {
		redact(response.Policies)
	}
	writeJSON(w, response)
}

// newPolicyJSON converts p for a response. forms is its policy.LimitSummary.Forms.
func newPolicyJSON(p *policy.Policy, forms []limiter.Limit) policyJSON {
	return policyJSON{
		Name:          p.Name,
		Match:         p.Match,
		Key:           p.Key,
		RequireKey:    p.RequireKey,
		StoreKeys:     p.StoreKeys,
		Protect:       p.Protect,
		KeepUsage:     formatKeepUsage(policy.KeepUsage(p, forms)),
		Limits:        p.Specs(),
		Tiers:         newTiersJSON(&p.Tiers),
		Overrides:     len(p.Overrides),
		Exempt:        p.Exempt,
		Cost:          costJSON{max(p.Cost.Default, 1), p.Cost.ByMethod, p.Cost.Attr, p.Cost.Named},
		Prices:        p.Prices,
		OnUnreachable: p.OnUnreachable.String(),
		OnCut:         p.OnCut.String(),
		Shadow:        p.Shadow,
		Cooldown:      newCooldownJSON(p.Cooldown),
		DenyStatus:    cmp.Or(p.DenyStatus, defaultDenyStatus(forms)),
		Deny:          p.Deny,
	}
}

// formatKeepUsage returns d in days if those are whole, and "" for 0.
func formatKeepUsage(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d == 0:
		return ""
	case d%day == 0:
		return strconv.Itoa(int(d/day)) + "d"
	default:
		return policy.FormatPeriod(d)
	}
}

// defaultDenyStatus returns the status of the denials of a policy that sets none, or 0 if it has both
// quotas and other limits, whose defaults differ.
func defaultDenyStatus(forms []limiter.Limit) int {
	switch {
	case !slices.ContainsFunc(forms, func(l limiter.Limit) bool { return l.Algorithm == limiter.Quota }):
		return policy.DefaultDenyStatus
	case !slices.ContainsFunc(forms, func(l limiter.Limit) bool { return l.Algorithm != limiter.Quota }):
		return policy.QuotaDenyStatus
	}
	return 0
}

// newCooldownJSON converts c for a response. It returns nil if there is no cooldown.
func newCooldownJSON(c policy.Cooldown) *cooldownJSON {
	if c.For == 0 {
		return nil
	}
	shown := &cooldownJSON{For: policy.FormatPeriod(c.For), Extend: c.Extend, Covers: c.Covers}
	for _, step := range c.Steps()[1:] {
		shown.Then = append(shown.Then, policy.FormatPeriod(step))
	}
	if shown.Then != nil {
		shown.ForgetAfter = policy.FormatPeriod(cmp.Or(c.ForgetAfter, policy.DefaultForgetAfter))
	}
	return shown
}

// newTiersJSON converts t for a response. It returns nil if there are no tiers.
func newTiersJSON(t *policy.Tiers) *tiersJSON {
	if len(t.Sets) == 0 {
		return nil
	}
	shown := &tiersJSON{By: t.By}
	for i := range t.Sets {
		shown.Sets = append(shown.Sets, tierJSON{t.Sets[i].Name, specsOf(t.Sets[i].Limits), t.Sets[i].Unlimited})
	}
	return shown
}

// specsOf converts limits to their form in the configuration file.
func specsOf(limits []limiter.Limit) []policy.LimitSpec {
	specs := make([]policy.LimitSpec, len(limits))
	for i := range limits {
		specs[i] = policy.SpecOf(&limits[i])
	}
	return specs
}
