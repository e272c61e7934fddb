package policy

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestSpecOfGivesTheLimitAgain(t *testing.T) {
	t.Parallel()
	for _, want := range limitsFromJSON(t,
		`{"algorithm":"token_bucket","count":1.125,"period":"90s","burst":"2.50","unit":"EUR"}`,
		`{"algorithm":"leaky_bucket","count":3,"period":"h","burst":5,"unit":"usd"}`,
		`{"algorithm":"quota","rate":"5000/lifetime","unit":"credits","durable":true}`,
		`{"algorithm":"quota","rate":"5/week","anchor":"Sunday","starts_at":"9:30","timezone":"Asia/Tokyo","soft":true,"notify_at":["150%","80%"],"durable":false}`,
		`{"algorithm":"fixed_window","rate":"5/24h","align":"first","unit":"bytes"}`,
		`{"name":"a","counter":"b","algorithm":"concurrency","count":5}`,
	) {
		spec := SpecOf(&want)
		copied := LimitSpec{}
		for _, name := range specSettings {
			if value := spec.Get(name); value != "" {
				if err := copied.Set(name, value); err != nil {
					t.Errorf("%s=%s: %v", name, value, err)
				}
			}
		}
		text, _ := json.Marshal(LimitSpecs{copied})
		if got, err := limitFromJSON(string(text[1 : len(text)-1])); err != nil || !sameLimit(got, want) {
			t.Errorf("%s: got %+v (%v), want %+v", text, got, err, want)
		}
	}
}

func TestAnchorFrom(t *testing.T) {
	t.Parallel()
	s := validSet(t, Policy{
		Name: "p", Key: []string{"attr:c"},
		Limits:  limitsFromJSON(t, `{"name":"m","algorithm":"quota","rate":"9/month","anchor":3}`, `{"name":"w","algorithm":"quota","rate":"5/week"}`),
		Anchors: []AnchorFrom{{Limit: "m", From: "attr:day"}, {Limit: "w", From: "attr:weekday"}},
		Overrides: []Override{
			{Key: "more", Limits: limitsFromJSON(t, `{"name":"m","algorithm":"quota","rate":"99/month","anchor":3}`)},
			{Key: "fixed", Limits: limitsFromJSON(t, `{"name":"m","algorithm":"quota","rate":"99/month","anchor":20}`)},
			{Key: "daily", Limits: limitsFromJSON(t, `{"name":"m","algorithm":"quota","rate":"99/day"}`)},
		},
	})
	for attrs, want := range map[string][2]int{
		"c=a": {3, 0}, "c=a day=31 weekday=Sun": {31, 7}, "c=a day=05 weekday=2": {5, 2},
		"c=more day=9": {9, 0}, "c=fixed day=9": {20, 0}, "c=daily day=9": {0, 0},
	} {
		check := func(a *Applied) {
			if c := a.Charges(nil); [2]int{c[0].Limit.Anchor, c[1].Limit.Anchor} != want {
				t.Errorf("%s: got %+v, want %v", attrs, a.Plan.Policy().Limits, want)
			}
		}
		target := &Target{Policy: "p", Attributes: attrValues(attrs)}
		check(applyOnly(t, s, target.Request(), MatchOptions{}))
		if _, err := s.Lookup(target, []Request{target.Request()}, MatchOptions{}, nil, func(peeks []Applied) []Decision {
			check(&peeks[0])
			return []Decision{peeks[0].Plan.Decide(1, make([]limiter.Result, 2))}
		}); err != nil {
			t.Error(err)
		}
	}
	for _, attrs := range []string{"day=0", "day=32", "day=-1", "day=1.5", "day=monday", "weekday=8"} {
		if _, err := s.Match(nil, attrValues(attrs), MatchOptions{}); err == nil {
			t.Errorf("%s is accepted", attrs)
		}
	}
}

func TestSoftLimitIsNotTheClosest(t *testing.T) {
	t.Parallel()
	limits := limitsFromJSON(t, `{"name":"soft","algorithm":"quota","rate":"9/month","soft":true}`, `{"name":"hard","algorithm":"quota","rate":"50/lifetime"}`)
	results := []limiter.Result{{Allowed: true, Excess: 4}, {Allowed: true, Remaining: 37, ResetAfter: 80 * 365 * day}}
	decide := func(from, to int) Decision {
		return NewPlan(&Policy{Name: "p", Limits: limits[from:to]}).Decide(1, results[from:to])
	}
	for _, d := range []Decision{decide(0, 2), Combine(decide(0, 1), decide(1, 2)), Combine(decide(1, 2), decide(0, 1))} {
		l := d.Limits[d.Closest()]
		if _, resets := l.Resets(time.Unix(0, 0)); d.Remaining != 37 || d.ResetAfter != limiter.Never || resets || !l.Lifetime || l.Window != 0 {
			t.Errorf("%+v", d)
		}
	}
	results[0] = limiter.Result{Cooling: true, RetryAfter: time.Second}
	if decide(0, 2).Allowed {
		t.Error("the pause of a soft limit is ignored")
	}
}

// Programs embed these released types, so they must not get encoding methods.
func TestEmbeddedTypesKeepTheirEncoding(t *testing.T) {
	t.Parallel()
	for _, v := range []any{new(LimitSpec), new(Cooldown)} {
		switch v.(type) {
		case json.Marshaler, json.Unmarshaler, interface{ MarshalYAML() (any, error) }:
			t.Errorf("%T has an encoding method", v)
		}
	}
}

func TestPausedQuotaIsNotUsedUp(t *testing.T) {
	t.Parallel()
	plan := NewPlan(&Policy{Name: "p", Limits: []limiter.Limit{{Algorithm: limiter.Quota, Count: 5, Period: day}}})
	for remaining, want := range map[int64]int{3: 0, 0: QuotaDenyStatus} {
		if d := plan.Decide(1, []limiter.Result{{Cooling: true, Limit: 5, Remaining: remaining}}); d.DenyStatus != want {
			t.Errorf("with %d left: status %d, want %d", remaining, d.DenyStatus, want)
		}
	}
}
