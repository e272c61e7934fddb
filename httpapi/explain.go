package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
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
	// Amounts repeats the costs of money limits as decimals, and PriceSet names their prices.
	Amounts  map[string]policy.Amount `json:"amounts,omitempty"`
	PriceSet string                   `json:"price_set,omitempty"`
	// Anchors is the day on which each anchored limit's period starts, by its name.
	Anchors map[string]int `json:"anchors,omitempty"`
	// Covered is set if the policy does not match, but its cooldown applies.
	Covered bool `json:"covered,omitempty"`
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
	Error   *response.Problem `json:"error"`
	Explain json.RawMessage   `json:"explain"`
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
	return false, response.Invalid(explainQuery, "must be 1 or true, once, or left out")
}

// explanation returns, as JSON, how each policy treats r.
func (a *API) explanation(r *policy.Request) ([]byte, error) {
	if a.explain == nil || r.Attributes == nil || r.Policy != "" || r.Limit != nil {
		return nil, response.Invalid("attributes", "must be given, without policy and limit, for explain=1: it says which policies they match")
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
		if e.Applied.CooldownOnly {
			list[i].Covered = true
			list[i].Key = e.Applied.Key
		}
		if !list[i].Applies {
			continue
		}
		l := &list[i]
		applied := &e.Applied
		l.Key = applied.Key
		l.KeyFrom = e.KeyFrom
		l.Cost = applied.Cost
		l.Rule = e.Rule
		l.Tier = applied.Tier
		l.Exempt = applied.Exempt
		l.Unlimited = applied.Unlimited
		l.Blocked = applied.Blocked
		l.UnknownTier = applied.UnknownTier
		if quote := applied.Quote(); quote != nil {
			l.PriceSet = quote.Set
		}
		l.addLimits(applied)
	}
	return json.Marshal(list)
}

// addLimits adds the cost and the anchor of each limit that has its own.
func (e *explanationJSON) addLimits(applied *policy.Applied) {
	if applied.Plan == nil {
		return
	}
	limits := applied.Plan.Policy().Limits
	e.Costs = make(map[string]int64)
	e.Amounts = make(map[string]policy.Amount)
	e.Anchors = make(map[string]int)
	for i, c := range applied.LimitCosts() {
		e.Cost = 0
		e.Costs[limits[i].Name] = c.Units
		if limits[i].Unit == limiter.Money {
			e.Amounts[limits[i].Name] = policy.Amount(c.Units)
		}
	}
	for i := range limits {
		if limits[i].Anchor > 0 && limits[i].Calendar != limiter.Day {
			e.Anchors[limits[i].Name] = limiter.AnchorDay(limits[i].Anchor)
		}
	}
}
