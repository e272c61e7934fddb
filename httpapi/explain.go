package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// explainQuery is the parameter that asks for an explanation.
const explainQuery = "explain"

// explanationJSON is the explanation of one policy in a response.
type explanationJSON struct {
	Policy string `json:"policy"`
	// Applies reports whether the policy matched.
	Applies bool `json:"applies"`
	// Because is the reason that it did not match, or its error.
	Because string `json:"because,omitempty"`
	// Key is the fingerprint of the key, and KeyFrom lists the key's sources.
	Key     string   `json:"key,omitempty"`
	KeyFrom []string `json:"key_from,omitempty"`
	Cost    int64    `json:"cost,omitempty"`
	// Costs is what each limit is charged, by its name, if there are named costs.
	Costs map[string]int64 `json:"costs,omitempty"`
	// Rule is the exemption or override that decided.
	Rule        string `json:"rule,omitempty"`
	Exempt      bool   `json:"exempt,omitempty"`
	Unlimited   bool   `json:"unlimited,omitempty"`
	Blocked     bool   `json:"blocked,omitempty"`
	Tier        string `json:"tier,omitempty"`
	UnknownTier bool   `json:"unknown_tier,omitempty"`
}

// undecidedCheck is the response to an explained check that a policy rejects as invalid. Like
// a batch item, it has the error in place of the decision.
type undecidedCheck struct {
	Error   *problem        `json:"error"`
	Explain json.RawMessage `json:"explain"`
}

// wantsExplanation reports whether r has explain=1. An unknown value is an error: ignoring it
// would charge the check and explain nothing.
func wantsExplanation(r *http.Request) (bool, error) {
	if r.URL.RawQuery == "" {
		return false, nil
	}
	switch values, given := r.URL.Query()[explainQuery]; {
	case !given:
		return false, nil
	case len(values) == 1 && (values[0] == "1" || strings.EqualFold(values[0], "true")):
		return true, nil
	}
	return false, inputError(explainQuery, "must be 1 or true, once, or left out")
}

// explanation returns, as JSON, how each policy treats r.
func (a *API) explanation(r *policy.Request) ([]byte, error) {
	if a.explain == nil || r.Attributes == nil || r.Policy != "" || r.Limit != nil {
		return nil, inputError("attributes", "must be given, without policy and limit, for explain=1: it says which policies they match")
	}
	if err := r.Validate(); err != nil {
		return nil, err
	}
	all := a.explain(*r)
	list := make([]explanationJSON, len(all))
	for i := range all {
		e := &all[i]
		list[i] = explanationJSON{Policy: e.Policy, Applies: e.NoMatch == "" && e.Err == nil, Because: e.NoMatch}
		if e.Err != nil {
			list[i].Because = e.Err.Error()
		}
		if !list[i].Applies {
			continue
		}
		l, applied := &list[i], &e.Applied
		l.Key, l.KeyFrom, l.Cost, l.Rule, l.Tier = applied.Key, e.KeyFrom, applied.Cost, e.Rule, applied.Tier
		l.Exempt, l.Unlimited, l.Blocked, l.UnknownTier = applied.Exempt, applied.Unlimited, applied.Blocked, applied.UnknownTier
		if costs := applied.LimitCosts(); costs != nil {
			l.Cost, l.Costs = 0, make(map[string]int64, len(costs))
			for j, c := range costs {
				l.Costs[applied.Plan.Policy().Limits[j].Name] = c.Units
			}
		}
	}
	return json.Marshal(list)
}
