package replay

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// warnings says why the side's result may differ from what a node would do.
func (s *side) warnings(requests int64) []string {
	var warnings, idle []string
	for i := range s.matcher.unmet {
		warnings = append(warnings, s.matcher.unmet[i].warning())
	}
	for i := range s.result.Policies {
		p := &s.result.Policies[i]
		if p.Matched == 0 {
			idle = append(idle, p.Name)
			continue
		}
		warnings = append(warnings, costWarnings(s.matcher.policies, &s.matcher.policies.Policies()[i])...)
		if p.Invalid > 0 {
			warnings = append(warnings, fmt.Sprintf("policy %s: a node would refuse %s as invalid, which counts as denied; the first: %s",
				p.Name, counted(p.Invalid, "request"), s.invalid[s.matcher.indexes[p.Name]]))
		}
	}
	if len(idle) > 0 {
		warnings = append(warnings, policyList(idle)+" matched no request; murmurate explain shows why a request does not match")
	}
	if slices.ContainsFunc(s.matcher.needs, func(n need) bool { return n.kind == policy.KeyIP }) {
		if n := s.matcher.addresses.Missing(); n > 0 && n < requests { // if all lack it, that is an unmet need
			warnings = append(warnings, fmt.Sprintf("the log has no client address for %s; such requests share the key ip=unknown", counted(n, "request")))
		}
		if w := s.matcher.addresses.ProxyWarning(); w != "" {
			warnings = append(warnings, w)
		}
	}
	needsPath := slices.ContainsFunc(s.matcher.needs, func(n need) bool { return n.kind == policy.KeyPath })
	if n := s.matcher.pathless; needsPath && n > requests/10 && n < requests { // if all lack it, that is an unmet need
		warnings = append(warnings, fmt.Sprintf("%s of requests have no readable path, so they count as requests for /; "+
			"if the log has it elsewhere, map it with --field path=FIELD", percent(n, requests)))
	}
	if s.overflowed {
		warnings = append(warnings, fmt.Sprintf("more than limiter.max_keys (%s) counters were in use at once; replay counted them all exactly, "+
			"but a single node would have been full, and would have forgotten counters or refused new keys", number(int64(s.maxKeys))))
	}
	return warnings
}

// costWarnings names the limits whose cost only the caller of a check knows.
func costWarnings(set *policy.Set, p *policy.Policy) (warnings []string) {
	plan := policy.NewPlan(p)
	for i := range p.Limits {
		l := &p.Limits[i]
		if l.Unit == limiter.Money {
			warnings = append(warnings, priceWarnings(p, plan.LimitName(i))...)
			continue
		}
		takes := set.LimitCost(p.Name, l)
		named := slices.IndexFunc(p.Cost.Named, func(c policy.NamedCost) bool { return c.Name == takes.Name })
		if named < 0 {
			named = slices.IndexFunc(p.Cost.Named, func(c policy.NamedCost) bool { return c.Name == takes.Unit })
		}
		var setting string
		switch {
		case named >= 0 && p.Cost.Named[named].Attr == "":
			setting = fmt.Sprintf("cost.named[%d].attr", named)
		case named < 0 && p.Cost.Attr == "" && l.Unit != limiter.Requests:
			setting = "cost.attr"
		default:
			continue
		}
		warnings = append(warnings, fmt.Sprintf("policy %s: the log does not say what a request costs in limit %s, so each was charged the default; "+
			"log the cost, set %s to NAME, and map it with --field attr:NAME=FIELD", p.Name, plan.LimitName(i), setting))
	}
	return warnings
}

// priceWarnings warns if the log cannot give the price that a money limit of p is charged.
func priceWarnings(p *policy.Policy, limit string) []string {
	if len(p.Prices.Sets) == 0 {
		return []string{fmt.Sprintf("policy %s: limit %s was charged nothing, because the policy has no prices and a log gives no amounts", p.Name, limit)}
	}
	unknown := make(map[string]policy.Amount)
	for _, set := range p.Prices.Sets {
		maps.Copy(unknown, set.Costs)
	}
	delete(unknown, limiter.Requests.String()) // a fee per call
	for _, c := range p.Cost.Named {
		if c.Attr != "" {
			delete(unknown, c.Name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("policy %s: the log does not give %s, so limit %s was charged for the default, or nothing; "+
		"log each cost, add it to cost.named with attr: NAME, and map it with --field attr:NAME=FIELD",
		p.Name, strings.Join(slices.Sorted(maps.Keys(unknown)), " or "), limit)}
}
