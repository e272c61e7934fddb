package policy

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func counting(name string, count int64, unit limiter.Unit) limiter.Limit {
	l := limiter.PerMinute(count).WithName(name)
	l.Unit = unit
	return l
}

// costed is a request for a path, with attributes.
type costed struct {
	emptyAttributes
	path  string
	attrs map[string]string
}

func (c costed) Path() string            { return c.path }
func (c costed) Attr(name string) string { return c.attrs[name] }

func costPolicies(t *testing.T) *Set {
	t.Helper()
	set, err := NewSet(
		Policy{Name: "plain", Match: Match{Path: "/plain"}, Limits: []limiter.Limit{
			counting("requests", 10, limiter.Requests), counting("tokens", 15, limiter.Requests),
		}},
		Policy{
			Name: "llm", Match: Match{Path: "/llm"}, Exempt: []Exemption{{Attribute: []Field{{Name: "free"}}}},
			Limits: []limiter.Limit{
				counting("minute", 10, limiter.Requests), counting("input", 1000, limiter.Tokens), counting("output", 500, limiter.Tokens),
				{Name: "slots", Algorithm: limiter.Concurrency, Count: 5, Period: limiter.DefaultTTL},
			},
			Tiers:     Tiers{By: "attr:plan", Sets: []TierSet{{Name: "pro", Limits: []limiter.Limit{counting("input", 9000, limiter.Requests)}}}},
			Overrides: []Override{{Key: "vip", Limits: []limiter.Limit{counting("output", 9000, limiter.Requests)}}},
		},
		Policy{
			Name: "named", Match: Match{Path: "/named"},
			Limits: []limiter.Limit{counting("calls", 10, limiter.Requests), counting("minute", 100, limiter.Requests), counting("down", 900, limiter.Bytes)},
			Cost: Cost{Default: 2, Named: []NamedCost{
				{Name: "points", Limits: []string{"minute"}, Attr: "points", Max: new(int64(50))},
				{Name: "bytes", Default: new(int64(0))},
			}},
		},
	)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestEachLimitTakesItsCost(t *testing.T) {
	t.Parallel()
	set := costPolicies(t)
	points := func(n string) Attributes { return costed{path: "/named", attrs: map[string]string{"points": n}} }
	for _, row := range []struct {
		why     string
		request Request
		want    []int64
	}{
		{"a single cost", Request{Policy: "plain", Cost: 7}, []int64{7, 7}},
		{"by name", Request{Policy: "plain", Costs: &Costs{"tokens": 7}}, []int64{1, 7}},
		{"a limit called tokens does not count requests", Request{Policy: "plain", Costs: &Costs{"requests": 3}}, []int64{3, 1}},
		{"no costs", Request{Policy: "plain", Costs: &Costs{}}, []int64{1, 1}},
		{"zero", Request{Policy: "plain", Costs: &Costs{"requests": 0, "tokens": 0}}, []int64{0, 0}},
		{"by unit", Request{Policy: "llm", Costs: &Costs{"tokens": 7, "requests": 2}}, []int64{2, 7, 7, 1}},
		{"the name before the unit", Request{Policy: "llm", Costs: &Costs{"tokens": 7, "output": 0}}, []int64{1, 7, 0, 1}},
		{"a tier without a unit", Request{Policy: "llm", Tier: "pro", Costs: &Costs{"tokens": 7, "requests": 2}}, []int64{2, 7, 7, 1}},
		{"an override without a unit", Request{Policy: "llm", Key: "vip", Costs: &Costs{"tokens": 7}}, []int64{1, 7, 7, 1}},
		{"defaults", Request{Policy: "named"}, []int64{2, 1, 0}},
		{"an assigned cost", Request{Policy: "named", Costs: &Costs{"points": 50, "requests": 3}}, []int64{3, 50, 0}},
		{"above the maximum", Request{Policy: "named", Costs: &Costs{"points": 51}}, []int64{2, beyondCapacity, 0}},
		{"an attribute", Request{Attributes: points("40")}, []int64{2, 40, 0}},
		{"an attribute of 0", Request{Attributes: points("0")}, []int64{2, 0, 0}},
		{"an attribute above the maximum", Request{Attributes: points("1k")}, []int64{2, beyondCapacity, 0}},
		{"the check before the attribute", Request{Attributes: points("x"), Costs: &Costs{"points": 9}}, []int64{2, 9, 0}},
		{"a single cost before the attribute", Request{Attributes: points("40"), Cost: 5}, []int64{5, 5, 5}},
		{"the cost of a policy that does not match", Request{Attributes: costed{path: "/plain"}, Costs: &Costs{"points": 9}}, []int64{1, 1}},
		{"an inline limit", Request{Limit: new(counting("", 10, limiter.Bytes)), Costs: &Costs{"bytes": 4}}, []int64{4}},
	} {
		if row.request.Key == "" {
			row.request.Key = "k"
		}
		applied, err := set.Apply(nil, &row.request, MatchOptions{})
		if err != nil || len(applied) != 1 {
			t.Errorf("%s: %d policies, %v", row.why, len(applied), err)
			continue
		}
		var got []int64
		for _, c := range applied[0].Charges(nil) {
			got = append(got, c.Cost)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: charges %v, want %v", row.why, got, row.want)
		}
	}
}

func TestInvalidCosts(t *testing.T) {
	t.Parallel()
	set := costPolicies(t)
	exempt := costed{path: "/llm", attrs: map[string]string{"free": "1"}}
	for _, row := range []struct {
		request Request
		want    string
	}{
		{Request{Policy: "plain", Costs: &Costs{"tokns": 1, "zzz": 1}}, `costs.tokns: no limit takes this cost; valid names are requests, tokens (did you mean "tokens"?)`},
		{Request{Policy: "plain", Costs: &Costs{"points": 1}}, "costs.points: no limit takes this cost; valid names are requests, tokens"},
		{Request{Policy: "llm", Costs: &Costs{"slots": 1}}, "costs.slots: no limit takes this cost; valid names are minute, requests, input, tokens, output"},
		{Request{Policy: "named", Costs: &Costs{"minute": 1}}, "valid names are calls, requests, points, down, bytes"},
		{Request{Policy: "llm", Attributes: exempt, Costs: &Costs{"points": 1}}, "costs.points: no limit takes"},
		{Request{Attributes: costed{path: "/other"}, Costs: &Costs{"pionts": 1}}, `(did you mean "points"?)`},
		{Request{Limit: new(limiter.PerMinute(5)), Costs: &Costs{"tokens": 1}}, "valid names are inline, requests"},
		{Request{Policy: "llm", Costs: &Costs{"": 1}}, `costs."": no limit takes`},
		{Request{Policy: "llm", Costs: &Costs{"\x1b[2J": 1}}, `costs."\x1b[2J": no limit takes`},
		{Request{Policy: "plain", Costs: &Costs{"tokens": -1}}, "costs.tokens: must be 0 to 1000000000000000, got -1"},
		{Request{Policy: "plain", Costs: &Costs{"tokens": limiter.MaxCount + 1}}, "costs.tokens: must be 0 to"},
		{Request{Policy: "plain", Cost: 1, Costs: &Costs{"tokens": 1}}, "costs: give either cost or costs"},
		{Request{Attributes: costed{path: "/named", attrs: map[string]string{"points": "-1"}}}, "attributes.points: is the request's cost and must not be negative"},
	} {
		row.request.Key = "k"
		applied, err := set.Apply(nil, &row.request, MatchOptions{})
		if !errors.Is(err, ErrInput) || !strings.Contains(err.Error(), row.want) || len(applied) != 0 {
			t.Errorf("%d policies and %v, want %s", len(applied), err, row.want)
		}
	}
	if _, err := set.Apply(nil, &Request{Policy: "llm", Attributes: exempt, Costs: &Costs{"tokens": 1}}, MatchOptions{}); err != nil {
		t.Errorf("an exempt request with a known cost: %v", err)
	}
}

func TestInvalidNamedCosts(t *testing.T) {
	t.Parallel()
	n := func(v int64) *int64 { return &v }
	for want, named := range map[string][]NamedCost{
		"cost.named[0].name: must be a letter":                                           {{Name: "two words"}},
		`cost.named[0].name: no limit takes the cost "bytes"`:                            {{Name: "bytes"}},
		`cost.named[1].name: "tokens" is already the name`:                               {{Name: "tokens"}, {Name: "tokens"}},
		`cost.named[0].limits[0]: must name one of the policy's limits (minute, slots),`: {{Name: "a", Limits: []string{"minut"}}},
		`cost.named[0].limits[0]: "slots" is a concurrency limit`:                        {{Name: "a", Limits: []string{"slots"}}},
		`cost.named[1].limits[0]: "minute" is listed twice`:                              {{Name: "a", Limits: []string{"minute"}}, {Name: "b", Limits: []string{"minute"}}},
		`cost.named[0].attr: "path" is a built-in`:                                       {{Name: "tokens", Attr: "path"}},
		"cost.named[0].default: must be 0 to":                                            {{Name: "tokens", Default: n(-1)}},
		`cost.named[0].default: 11 is more than limit "minute" can ever hold (10)`:       {{Name: "tokens", Default: n(11)}},
		"cost.named[0].max: must be 1 to":                                                {{Name: "tokens", Max: n(0)}},
		"cost.named[0].max: must be at least the default of 5":                           {{Name: "tokens", Default: n(5), Max: n(4)}},
	} {
		p := Policy{Name: "p", Cost: Cost{Named: named}, Limits: []limiter.Limit{
			counting("minute", 10, limiter.Tokens), {Name: "slots", Algorithm: limiter.Concurrency, Count: 5, Period: limiter.DefaultTTL},
		}}
		if faults := InputErrors(p.Validate()); len(faults) != 1 || !strings.HasPrefix(faults[0].Error(), want) {
			t.Errorf("got %v, want %s", faults, want)
		}
	}
}

func TestSetCopiesNamedCosts(t *testing.T) {
	t.Parallel()
	named := []NamedCost{{Name: "points", Limits: []string{"p"}, Default: new(int64(3))}}
	set, err := NewSet(Policy{Name: "p", Limits: []limiter.Limit{limiter.PerMinute(10)}, Cost: Cost{Named: named}})
	if err != nil {
		t.Fatal(err)
	}
	*named[0].Default = 9
	named[0].Limits[0] = "other"
	named[0].Name = "other"
	applied, err := set.Apply(nil, &Request{Policy: "p", Key: "k"}, MatchOptions{})
	if err != nil || applied[0].LimitCosts()[0] != (LimitCost{Name: "points", Units: 3}) {
		t.Errorf("%+v, %v", applied, err)
	}
}

func TestCostWarnings(t *testing.T) {
	t.Parallel()
	requests := counting("minute", 10, limiter.Requests)
	tokens := counting("usage", 500, limiter.Tokens)
	slots := limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: 5, Period: limiter.DefaultTTL}
	mixed := []limiter.Limit{requests, tokens}
	const warning = `limits[1]: counts tokens and limit "minute" counts requests, but a single cost is charged to both; add cost: {named: [{name: tokens}]}`
	for _, row := range []struct {
		policy Policy
		want   string
	}{
		{Policy{Limits: mixed}, warning},
		{Policy{Limits: mixed, Cost: Cost{Attr: "tokens"}}, warning},
		{Policy{Limits: []limiter.Limit{requests, counting("tokens", 15, limiter.Requests)}}, warning},
		{Policy{Limits: mixed, Cost: Cost{Named: []NamedCost{{Name: "tokens"}}}}, ""},
		{Policy{Limits: []limiter.Limit{slots, tokens}}, ""},
		{Policy{
			Limits: mixed, Cost: Cost{Named: []NamedCost{{Name: "tokens", Default: new(int64(100))}}},
			Tiers: Tiers{By: "attr:plan", Sets: []TierSet{{Name: "free", Limits: []limiter.Limit{counting("usage", 50, limiter.Requests)}}}},
		}, `tiers.sets[0].limits[0]: holds 50, so it denies every request with the default of 100 for cost "tokens"`},
	} {
		row.policy.Name = "p"
		var got []string
		for _, w := range row.policy.Warnings(AddressBits{}) {
			if strings.Contains(w.Detail, "cost") {
				got = append(got, w.Field+": "+w.Detail)
			}
		}
		if len(got) != min(len(row.want), 1) || !strings.HasPrefix(strings.Join(got, ""), row.want) {
			t.Errorf("got %q, want %q", got, row.want)
		}
	}
}

// A higher count does not make a limit idle if it takes another cost.
func TestLimitsWithDifferentCostsAreNotRedundant(t *testing.T) {
	t.Parallel()
	hourly := counting("b", 15, limiter.Tokens)
	hourly.Period *= 60
	for _, row := range []struct {
		a, b  limiter.Limit
		named []NamedCost
		idle  bool
	}{
		{counting("a", 10, limiter.Requests), counting("b", 15, limiter.Requests), nil, true},
		{counting("a", 20, limiter.Tokens), hourly, nil, true},
		{counting("a", 10, limiter.Requests), counting("b", 15, limiter.Tokens), nil, false},
		{counting("a", 10, limiter.Tokens), counting("b", 15, limiter.Tokens), nil, false},
		{counting("a", 10, limiter.Requests), counting("b", 15, limiter.Requests), []NamedCost{{Name: "b"}}, false},
	} {
		p := Policy{Name: "p", Limits: []limiter.Limit{row.a, row.b}, Cost: Cost{Named: row.named}}
		warnings := p.Warnings(AddressBits{})
		if slices.ContainsFunc(warnings, func(w Warning) bool { return strings.Contains(w.Detail, "can never deny") }) != row.idle {
			t.Errorf("%+v: %v", row, warnings)
		}
	}
}

func TestAttributeOfANamedCostIsNotMisspelt(t *testing.T) {
	t.Parallel()
	set, err := NewSet(Policy{Name: "p", Limits: []limiter.Limit{limiter.PerMinute(10)}, Cost: Cost{Named: []NamedCost{{Name: "p", Attr: "paths"}}}})
	if err != nil || set.MisspeltAttribute("paths") != "" {
		t.Errorf("paths is refused, or %v", err)
	}
}
