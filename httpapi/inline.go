package httpapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/murmurate/murmurate/policy"
)

const inlinePoliciesPath = policiesPath + "/inline"

// inlinePolicies serves GET /v1/policies/inline.
func (a *API) inlinePolicies(w http.ResponseWriter, r *http.Request) {
	response := struct {
		Policies []policyJSON `json:"policies"`
	}{[]policyJSON{}}
	for _, p := range a.node.InlinePolicies(r.Context()) {
		p.Occasional = nil // they would be described as a tier
		if set, err := p.Set(); err == nil {
			described := newPolicyJSON(&set.Policies()[0], set.LimitSummary(p.Name).Forms)
			described.Name = p.Name
			response.Policies = append(response.Policies, described)
		}
	}
	writeJSON(w, response)
}

// silencesOf returns, by policy, for how long the one-line limits have had no check. It asks only if one of overrides needs that.
func (a *API) silencesOf(ctx context.Context, overrides []policy.RuntimeOverride) map[string]policy.Silence {
	hasInline := slices.ContainsFunc(overrides, func(o policy.RuntimeOverride) bool { return policy.IsInline(o.Policy) })
	if !hasInline {
		return nil
	}
	silences := make(map[string]policy.Silence)
	for _, s := range a.node.OverrideSilences(ctx) {
		silences[s.Policy] = s
	}
	return silences
}

func (o *overrideJSON) addSilence(s policy.Silence) {
	o.IdleMS = new(s.For.Milliseconds())
	o.Abandoned = s.Abandoned
	if s.Abandoned {
		o.Warnings = []string{policy.SilenceProblem(s)}
	}
}

// setWith returns the set that has the named policy, if any has. An inline policy need not be listed.
func (a *API) setWith(name string) (*policy.Set, error) {
	if !policy.IsInline(name) {
		return a.policiesFor(name).Set, nil
	}
	listed := a.node.InlinePolicies(context.Background())
	if i := slices.IndexFunc(listed, func(p policy.Inline) bool { return p.Name == name }); i >= 0 {
		listed[i].Occasional = nil // an override is described by the latest limits
		return listed[i].Set()
	}
	return (&policy.Inline{Name: name}).Set()
}
