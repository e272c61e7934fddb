package policy

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// limitFromJSON parses a limit as it is written.
func limitFromJSON(text string) (limiter.Limit, error) {
	var s LimitSpecs
	if err := json.Unmarshal([]byte("["+text+"]"), &s); err != nil {
		return limiter.Limit{}, err
	}
	return s[0].Limit()
}

func limitsFromJSON(t *testing.T, texts ...string) (limits []limiter.Limit) {
	t.Helper()
	for _, text := range texts {
		l, err := limitFromJSON(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		limits = append(limits, l)
	}
	return limits
}

func validSet(t *testing.T, policies ...Policy) *Set {
	t.Helper()
	s, err := NewSet(policies...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func applyOnly(t *testing.T, s *Set, r Request, o MatchOptions) *Applied {
	t.Helper()
	applied, err := s.Apply(nil, &r, o)
	if err != nil || len(applied) != 1 {
		t.Fatalf("%+v: %d policies apply, %v", r, len(applied), err)
	}
	return &applied[0]
}

// attrValues returns the attributes in a text such as "team=a model=b".
func attrValues(text string) Values {
	v := Values{Attrs: make(map[string]string)}
	for pair := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(pair, "=")
		v.Attrs[name] = value
	}
	return v
}

func budgetPolicy(t *testing.T) Policy {
	return Policy{
		Name: "llm", Key: []string{"attr:team"},
		Limits: limitsFromJSON(t, `{"name":"requests","algorithm":"token_bucket","rate":"500/min"}`,
			`{"name":"budget","algorithm":"quota","rate":"249.50/month","unit":"usd","notify_at":["80%","100%"]}`),
		Cost: Cost{Named: []NamedCost{{Name: "out", Attr: "max_tokens", Max: new(int64(1e6))}}},
		Prices: Prices{By: "attr:model", Per: 1e6, Sets: []PriceSet{
			{Name: "small", Costs: map[string]Amount{"in": 150_000, "out": 600_000}},
			{Name: "acme/embed-1.5:x", Costs: map[string]Amount{"in": 20_000}},
			{Name: "search", Costs: map[string]Amount{"in": 3_000_000, "requests": 5000_000_000}},
		}},
	}
}

func TestParseAmount(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Amount{
		"0": 0, "249.50": 249_500_000, " .5 ": 500_000, "0.000001": 1, "1.5k": 1500_000_000, "1.05e-4": 105, //nolint:gocritic // the spaces are the test
		"0.1000000": 100_000, "1.125": 1_125_000, "999999999.999999": 1e15 - 1, "1G": 1e15,
	} {
		var again Amount
		encoded, _ := json.Marshal(want)
		if got, err := ParseAmount(text); err != nil || got != want || json.Unmarshal(encoded, &again) != nil || again != want {
			t.Errorf("%q: got %d (%v), and %d from %s; want %d", text, got, err, again, encoded, want)
		}
	}
	for _, text := range []string{"", ".", "-1", "$5", "5 usd", "1,50", "0.0000001", "1000000000.000001", "1e999", "NaN", "5m", "007", "0x10"} {
		if got, err := ParseAmount(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
	for a, want := range map[Amount]string{0: "0.00", 105: "0.000105", 249_500_000: "249.50", math.MinInt64: "-9223372036854.775808"} {
		if a.String() != want {
			t.Errorf("got %v, want %s", a, want)
		}
	}
}

func TestPriceOfACheck(t *testing.T) {
	t.Parallel()
	s := validSet(t, budgetPolicy(t))
	for _, c := range []struct {
		attrs string
		costs Costs
		want  int64
		err   string
	}{
		{"model=small", Costs{"in": 700, "out": 200}, 105 + 120, ""},
		{"model=small", Costs{"in": 1, "out": 1}, 1, ""}, // 0.75, rounded once
		{"model=small", nil, 0, ""},
		{"model=small max_tokens=1k", nil, 600, ""},
		{"model=small max_tokens=2M", nil, beyondCapacity, ""},
		{"model=search", Costs{"in": 10}, 5000 + 30, ""},
		{"model=acme/embed-1.5:x", Costs{"in": 101, "out": 0}, 3, ""},
		{"model=other", Costs{"in": 5}.WithAmount("USD", 250_000), 250_000, ""},
		{"model=acme/embed-1.5:x", Costs{"out": 1}, 0, "costs.out: has no price"},
		{"model=Small", nil, 0, `attributes.model: policy "llm" has no prices for "Small"`},
		{"", nil, 0, "attributes.model: is required"},
		{"model=small max_tokens=1e30", nil, 0, "attributes.max_tokens:"},
		{"model=search", Costs{"in": 1e15}, 0, "costs: have a price of more than"},
		{"model=small", Costs{"budget": 5}, 0, "give money as amounts"},
		{"model=small", Costs{"usd": 5}, 0, "give money as amounts"},
		{"model=small", Costs{}.WithAmount("eur", 1), 0, "amounts.eur: no limit counts this currency"},
		{"model=small", Costs{}.WithAmount("usd", -1), 0, "amounts.usd: must be 0 to 1000000000.00"},
	} {
		applied, err := s.Apply(nil, &Request{Attributes: attrValues(c.attrs), Costs: &c.costs}, MatchOptions{})
		if err != nil || c.err != "" {
			if c.err == "" || !errors.Is(err, ErrInput) || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%+v: %v", c, err)
			}
		} else if charges := applied[0].Charges(nil); charges[0].Cost != 1 || charges[1].Cost != c.want {
			t.Errorf("%+v: charged %d and %d", c, charges[0].Cost, charges[1].Cost)
		}
	}
}

func TestRequestsThatNeedNoModel(t *testing.T) {
	t.Parallel()
	p := budgetPolicy(t)
	s := validSet(t, p)
	applyOnly(t, s, Request{Policy: "llm", Key: "k", Peek: true}, MatchOptions{})
	applyOnly(t, s, Request{Attributes: attrValues("model=retired")}, MatchOptions{Lookup: true})
	if _, err := s.TargetKeys(&Target{Policy: "llm", Attributes: attrValues("team=a")}); err != nil {
		t.Error(err)
	}
	if _, err := s.Apply(nil, &Request{Policy: "llm", Key: "k", Peek: true, Receipt: true}, MatchOptions{}); err == nil {
		t.Error("a request that pays later has no prices")
	}
	r := Request{Policy: "llm", Key: "k", Costs: &Costs{"in": 700}}
	p.Shadow = true
	if a := applyOnly(t, validSet(t, p), r, MatchOptions{}); a.MissingCost() != "budget" {
		t.Error("a shadow policy hides that the request has no price")
	}
	p.Shadow = false
	p.Prices.Default = "small"
	s = validSet(t, p)
	p.Prices.Sets[0].Costs["in"] = 0
	if a := applyOnly(t, s, r, MatchOptions{}); a.Charges(nil)[1].Cost != 105 || s.Policies()[0].Prices.Sets[0].Costs["in"] != 150_000 {
		t.Errorf("with a default: %+v", a.Quote())
	}
}

func TestMoneyTakesNoPlainCost(t *testing.T) {
	t.Parallel()
	s := validSet(t, budgetPolicy(t))
	amount := Costs{}.WithAmount("usd", 9)
	for costs, want := range map[*Costs]int64{nil: 0, &amount: 9} {
		charges := applyOnly(t, s, Request{Attributes: attrValues("model=small"), Cost: 7, Costs: costs}, MatchOptions{}).Charges(nil)
		if charges[0].Cost != 7 || charges[1].Cost != want {
			t.Errorf("%v: %+v", costs, charges)
		}
	}
	inline := &limitsFromJSON(t, `{"algorithm":"fixed_window","rate":"5/day","unit":"usd"}`)[0]
	if got := applyOnly(t, s, Request{Key: "k", Limit: inline, Costs: &amount}, MatchOptions{}).Charges(nil)[0].Cost; got != 9 {
		t.Errorf("an inline limit is charged %d", got)
	}
	if _, err := s.Apply(nil, &Request{Key: "k", Limit: inline, Cost: 3}, MatchOptions{}); err == nil {
		t.Error("a cost that no limit takes is free")
	}
}

func TestQuoteSettle(t *testing.T) {
	t.Parallel()
	s := validSet(t, budgetPolicy(t))
	a := applyOnly(t, s, Request{Attributes: attrValues("model=small"), Costs: &Costs{"in": 700, "out": 1000}}, MatchOptions{})
	for want, actual := range map[int64]Costs{705: nil, 111: {"out": 10}, 0: {"in": 0, "out": 0}, 7: Costs{"out": 10}.WithAmount("usd", 7)} {
		if got, err := a.Quote().Settle(a.LimitCosts()[1], actual); err != nil || got != want {
			t.Errorf("%v: got %d (%v), want %d", actual, got, err, want)
		}
	}
	a = applyOnly(t, s, Request{Attributes: attrValues("model=other"), Costs: new(Costs{}.WithAmount("usd", 5))}, MatchOptions{})
	if got, err := a.Quote().Settle(a.LimitCosts()[1], Costs{"out": 10}); err == nil {
		t.Errorf("the tokens of an unpriced model cost %d", got)
	}
}

func TestPricesEqualBigArithmetic(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	number := func() int64 { return random.Int64N(1e15) >> random.IntN(50) }
	for range 5000 {
		q := Quote{Per: 1 + number()}
		sum := new(big.Int)
		for range 1 + random.IntN(maxPricedCosts) {
			price := number()
			units := number()
			q.Items = append(q.Items, QuoteItem{Price: Amount(price), Units: units})
			sum.Add(sum, product(price, units))
		}
		want := sum.Neg(sum.Div(sum.Neg(sum), big.NewInt(q.Per))) // Div rounds down
		got, err := q.total(nil)
		if fits := want.Cmp(big.NewInt(1e15)) <= 0; fits != (err == nil) || (fits && got != want.Int64()) {
			t.Fatalf("%+v: got %d (%v), want %v", q, got, err, want)
		}
	}
}

func TestMoneyCountsAndOverrides(t *testing.T) {
	t.Parallel()
	p := budgetPolicy(t)
	p.Counts = []CountFrom{{Limit: "budget", From: "attr:budget", Max: 1000_500_000}}
	s := validSet(t, p)
	for _, c := range []struct {
		supplied, unit string
		want           int64
	}{
		{"19.99", "", 19_990_000}, {"20", "", 20_000_000}, {"1000.75", "", 1000_500_000}, {"99999999999999999999.5", "", 1000_500_000},
		{"20", "usd", 7_000_000}, {"20", "eur", 20_000_000}, {"20", "requests", 20_000_000}, // the last two are stale
	} {
		var o MatchOptions
		if c.unit != "" {
			override := &Override{Key: "k", Limits: limitsFromJSON(t, `{"name":"budget","algorithm":"quota","rate":"7/month","unit":"`+c.unit+`"}`)}
			if err := s.CheckOverride("llm", override); (err == nil) != (c.unit == "usd") {
				t.Errorf("%+v: %v", c, err)
			}
			compiled, _ := s.CompileOverride("llm", override)
			o.Override = func(_, _ string) *CompiledOverride { return compiled }
		}
		plan := applyOnly(t, s, Request{Attributes: attrValues("model=small budget=" + c.supplied)}, o).Plan
		l := plan.Decide(1, []limiter.Result{{Allowed: true}, {Allowed: true, Crossed: 0b10}}).Limits[1]
		if l.Capacity != c.want || l.Currency() != "usd" || l.UnitLabel() != "micro-usd" || !slices.Equal(l.Thresholds(), []int{100}) {
			t.Errorf("%+v: %+v, %+v", c, l, l.Details)
		}
	}
}
