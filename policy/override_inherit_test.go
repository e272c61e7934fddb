package policy

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// specFrom parses settings such as "quota 10/month soft=true".
func specFrom(t *testing.T, text string) *LimitSpec {
	t.Helper()
	s := &LimitSpec{Name: "m"}
	for word := range strings.FieldsSeq(text) {
		name, value, named := strings.Cut(word, "=")
		switch {
		case named:
			if err := s.Set(name, value); err != nil {
				t.Fatal(err)
			}
		case strings.Contains(word, "/"):
			s.Rate = word
		default:
			s.Algorithm = word
		}
	}
	return s
}

func limitFrom(t *testing.T, text string) limiter.Limit {
	t.Helper()
	l, err := specFrom(t, text).Limit()
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	l.Durable = l.Durable || isUndecidedQuota(l) // as in a policy
	return l
}

// withProTier returns a policy that has one limit, and another form of it in the tier pro.
func withProTier(own, pro limiter.Limit) Policy {
	return Policy{
		Name: "api", Key: []string{"attr:c"}, Limits: []limiter.Limit{own},
		Tiers: Tiers{By: "attr:plan", Sets: []TierSet{{Name: "pro", Limits: []limiter.Limit{pro}}}},
	}
}

// overrideFrom parses an override of own, as the HTTP API does.
func overrideFrom(t *testing.T, text string, own limiter.Limit) Override {
	t.Helper()
	spec := specFrom(t, text)
	l, err := spec.LimitLike(&own)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	o := Override{Key: "acme"}
	o.AddLimit(l, spec)
	return o
}

// proLimit returns the limit of a request in the tier pro, whose billing day is the 9th, under a
// run-time override.
func proLimit(t *testing.T, p Policy, o Override) (limiter.Limit, *CompiledOverride) {
	t.Helper()
	s := validSet(t, p)
	c, err := s.CompileOverride("api", &o)
	if err != nil {
		t.Fatal(err)
	}
	options := MatchOptions{Override: func(string, string) *CompiledOverride { return c }}
	a := applyOnly(t, s, Request{Policy: "api", Attributes: attrValues("c=acme plan=pro day=9")}, options)
	return a.Plan.Policy().Limits[0], c
}

func TestOverrideChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	const billing = " soft=true anchor=15 timezone=Asia/Tokyo starts_at=09:00 unit=tokens notify_at=80%,150% durable=true"
	for _, c := range []struct{ own, tier, override, want string }{
		{"quota 1/month", "quota 2/month" + billing, "5/month", "quota 5/month" + billing},
		{"quota 1/month soft=true anchor=3 starts_at=01:00", "quota 2/month anchor=4", "5/month", "quota 5/month anchor=4"},
		{
			"quota 1/month", "quota 2/month" + billing, "5/month soft=false anchor=1 timezone=UTC starts_at=00:00 unit=requests",
			"quota 5/month anchor=1 timezone=UTC notify_at=80% durable=true",
		},
		{"quota 1/month", "quota 2/month soft=true anchor=15 timezone=Asia/Tokyo", "5/day", "quota 5/day soft=true timezone=Asia/Tokyo"},
		{"quota 1/month anchor=3", "quota 2/month align=first", "5/month", "quota 5/month align=first"},
		{"quota 1/month align=first", "quota 2/month", "5/day", "quota 5/day"},
		{"quota 1/month", "quota 2/lifetime soft=true", "5/lifetime", "quota 5/lifetime soft=true"},
		{"token_bucket 1/s", "quota 2/month" + billing, "5/month", "quota 5/month" + billing},
		{"quota 1/month" + billing, "token_bucket 2/s", "5/day", "token_bucket 5/day"},
		{"concurrency count=1", "concurrency count=2 ttl=5m", "count=5", "concurrency count=5 ttl=5m"},
		{"quota 1/month soft=true", "quota 2/month", "5/month notify_at=50%,200%", "quota 5/month notify_at=50%"},
		{"sliding_window 1/h", "sliding_log 2/h", "1M/h", "sliding_log 1M/h"},

		// The tier's algorithm or alignment does not go with what the override names.
		{"token_bucket 1/s", "quota 2/month soft=true", "5/s burst=9", "token_bucket 5/s burst=9"},
		{"quota 1/month", "quota 2/month align=first soft=true", "5/month anchor=7", "quota 5/month anchor=7 soft=true"},

		// A higher rate never shrinks the burst, and a lower one is not defeated by it.
		{"token_bucket 1/s", "token_bucket 10/s burst=100", "20/s", "token_bucket 20/s burst=100"},
		{"token_bucket 1/s", "token_bucket 10/s burst=100", "200/s", "token_bucket 200/s"},
		{"token_bucket 1/s", "token_bucket 10/s burst=100", "20/h", "token_bucket 20/h"},
		{"leaky_bucket 1/s", "leaky_bucket 10/s burst=5", "20/s", "leaky_bucket 20/s burst=5"},
		{"leaky_bucket 1/s", "leaky_bucket 10/s burst=5", "20/s burst=0", "leaky_bucket 20/s"},
	} {
		own := limitFrom(t, c.own)
		got, _ := proLimit(t, withProTier(own, limitFrom(t, c.tier)), overrideFrom(t, c.override, own))
		if !sameLimit(got, limitFrom(t, c.want)) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestLayerInheritsFromOverrideAndTier(t *testing.T) {
	t.Parallel()
	own := limitFrom(t, "quota 1/month")
	p := withProTier(own, limitFrom(t, "quota 2/month soft=true anchor=15"))
	p.Anchors = []AnchorFrom{{Limit: "m", From: "attr:day"}}
	for _, c := range []struct{ base, layer, want string }{
		{"5/month", "7/month", "quota 7/month soft=true anchor=9"},
		{"5/month soft=false notify_at=50% anchor=20", "7/month", "quota 7/month notify_at=50% anchor=20"},
		{"5/month timezone=Asia/Tokyo", "7/month soft=false", "quota 7/month timezone=Asia/Tokyo anchor=9"},
	} {
		p.Overrides = []Override{overrideFrom(t, c.base, own)}
		layer := overrideFrom(t, c.layer, own)
		layer.Layer = true
		if got, _ := proLimit(t, p, layer); !sameLimit(got, limitFrom(t, c.want)) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestRandomOverridesOfTiers(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	options := strings.Fields(`soft=true soft=false anchor=3 timezone=Asia/Tokyo starts_at=09:00 align=first align=epoch
		align=calendar burst=50 unit=bytes notify_at=80% notify_at=150%`)
	pick := func(words string) string {
		list := strings.Fields(words)
		return list[random.IntN(len(list))]
	}
	// generate returns a valid limit, which replaces like unless that is nil.
	generate := func(like *limiter.Limit) (string, limiter.Limit) {
		for {
			text := pick("5/s 5/h 5/day 5/24h 5/week 5/month 5/lifetime")
			if like == nil || random.IntN(4) == 0 {
				text += " " + pick("quota fixed_window token_bucket leaky_bucket sliding_log")
			}
			for range random.IntN(4) {
				text += " " + options[random.IntN(len(options))]
			}
			spec := specFrom(t, text)
			l, err := spec.Limit()
			if like != nil {
				l, err = spec.LimitLike(like)
			}
			if err == nil {
				l.Durable = l.Durable || isUndecidedQuota(l) // as in a policy
				return text, l
			}
		}
	}
	for range 2000 {
		ownText, own := generate(nil)
		tierText, tier := generate(nil)
		text, _ := generate(&own)
		p := withProTier(own, tier)
		got, compiled := proLimit(t, p, overrideFrom(t, text, own))
		if err := got.Validate(); err != nil || !slices.Contains(compiled.Limits(), got) {
			t.Fatalf("%q over %q over %q: %+v, %v", text, tierText, ownText, got, err)
		}

		// An override that only repeats the tier's rate changes nothing.
		if tier.Calendar == limiter.Lifetime && own.Algorithm != limiter.Quota {
			continue // it would have to name the algorithm
		}
		want := replaceLimits(&p, []limiter.Limit{tier})[0]
		got, _ = proLimit(t, p, overrideFrom(t, strings.Fields(tierText)[0], own))
		if !sameLimit(got, want) {
			t.Fatalf("%q over %q: got %+v, want %+v", tierText, ownText, got, want)
		}
	}
}

func TestUnknownExplicitSettingIsRefused(t *testing.T) {
	t.Parallel()
	own := limitFrom(t, "quota 1/month")
	o := Override{Key: "acme", Limits: []limiter.Limit{own}, Explicit: map[string][]string{"m": {"Soft"}}}
	err := validSet(t, withProTier(own, own)).CheckOverride("api", &o)
	if err == nil || !strings.Contains(err.Error(), "override.explicit: must list settings among") {
		t.Errorf("got %v", err)
	}
}

func TestHighThresholdOverHardLimitAdvisesSoft(t *testing.T) {
	t.Parallel()
	own := limitFrom(t, "quota 10/month")
	_, err := specFrom(t, "50/month notify_at=150%").LimitLike(&own)
	if err == nil || !strings.Contains(err.Error(), "add soft=true") {
		t.Errorf("got %v, want the advice to add soft=true", err)
	}
	_, err = specFrom(t, "50/month notify_at=150% soft=true").LimitLike(&own)
	if err != nil {
		t.Errorf("after following the advice: %v", err)
	}
}
