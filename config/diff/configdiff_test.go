package diff

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func quota(count int64, days int) limiter.Limit {
	return limiter.Limit{Name: "month", Algorithm: limiter.Quota, Count: count, Period: time.Duration(days) * 24 * time.Hour, Durable: true}
}

// outlineOf returns the outline of a policy with a quota, after the edits.
func outlineOf(t *testing.T, edits ...func(*policy.Policy)) Outline {
	t.Helper()
	p := policy.Policy{Name: "plan", Key: []string{"header:X-Api-Key | ip"}, Limits: []limiter.Limit{quota(1000, 30)}}
	for _, edit := range edits {
		edit(&p)
	}
	set, err := policy.NewSet(p)
	if err != nil {
		t.Fatal(err)
	}
	return NewOutline(nil, set)
}

func unchanged(*policy.Policy) {}

func withTier(l limiter.Limit) func(*policy.Policy) {
	return func(p *policy.Policy) {
		p.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{l}}}}
	}
}

func withOverride(l limiter.Limit) func(*policy.Policy) {
	return func(p *policy.Policy) { p.Overrides = []policy.Override{{Key: "k", Limits: []limiter.Limit{l}}} }
}

func withMaxCount(most int64) func(*policy.Policy) {
	return func(p *policy.Policy) { p.Counts = []policy.CountFrom{{From: "attr:seats", Max: most}} }
}

func TestEveryFieldOfAPolicyIsComparedWithoutItsSecrets(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	match := policy.Match{Header: []policy.Field{{Name: "X-Token", Value: secret}}}
	base := func(p *policy.Policy) {
		p.Limits[0].Align = limiter.AlignCalendar
		p.Limits[0].Calendar = limiter.Month
		p.Limits[0].Unit = limiter.Money
		p.Limits[0].UnitName = "usd"
	}
	edits := map[string]func(*policy.Policy){
		"Name":       func(p *policy.Policy) { p.Name = "other" },
		"Match":      func(p *policy.Policy) { p.Match = match },
		"Key":        func(p *policy.Policy) { p.Key = nil },
		"RequireKey": func(p *policy.Policy) { p.RequireKey = true },
		"Limits":     func(p *policy.Policy) { p.Limits[0].NotifyAt[0] = 80 },
		"Counts":     withMaxCount(5000),
		"Tiers": func(p *policy.Policy) {
			p.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "staff", Unlimited: true}}}
		},
		"Overrides":     func(p *policy.Policy) { p.Overrides = []policy.Override{{Key: secret, Blocked: true}} },
		"Exempt":        func(p *policy.Policy) { p.Exempt = []policy.Exemption{{Match: match}} },
		"Cost":          func(p *policy.Policy) { p.Cost.Attr = "points" },
		"OnUnreachable": func(p *policy.Policy) { p.OnUnreachable = policy.Share },
		"OnCut":         func(p *policy.Policy) { p.OnCut = policy.Conserve },
		"Shadow":        func(p *policy.Policy) { p.Shadow = true },
		"Cooldown":      func(p *policy.Policy) { p.Cooldown = policy.Cooldown{For: time.Hour, Covers: &match} },
		"DenyStatus":    func(p *policy.Policy) { p.DenyStatus = 402 },
		"Deny":          func(p *policy.Policy) { p.Deny = policy.Denial{ContentType: "text/plain", Body: secret} },
		"Anchors":       func(p *policy.Policy) { p.Anchors = []policy.AnchorFrom{{From: "attr:day"}} },
		"Prices": func(p *policy.Policy) {
			p.Prices.Sets = []policy.PriceSet{{Name: "m", Costs: map[string]policy.Amount{"in": 1}}}
		},
		"StoreKeys": func(p *policy.Policy) { p.StoreKeys = true },
		"KeepUsage": func(p *policy.Policy) { p.KeepUsage = time.Hour },
		"StartOver": func(p *policy.Policy) { p.StartOver = "plan-0123abcd" },
		"Protect":   func(p *policy.Policy) { p.Protect = true },
	}
	before := outlineOf(t, base)
	for field := range reflect.TypeFor[policy.Policy]().Fields() {
		edit := edits[field.Name]
		if edit == nil {
			t.Errorf("add %s to outlinePolicy, and an edit to this test", field.Name)
			continue
		}
		after := outlineOf(t, base, edit)
		diff := Compare(before, after)
		if len(diff.Changes) == 0 || len(Compare(after, before).Changes) != len(diff.Changes) {
			t.Errorf("%s: changes %v", field.Name, diff.Changes)
		}
		if again := Compare(after, outlineOf(t, base, edit)); len(again.Changes)+len(again.Losses)+len(again.Warnings) > 0 {
			t.Errorf("%s differs from itself: %+v", field.Name, again)
		}
		if text, _ := json.Marshal([]any{after, diff}); strings.Contains(string(text), secret) {
			t.Errorf("%s: the secret is in %s", field.Name, text)
		}
	}
}

func TestEverySettingOfALimitIsDescribed(t *testing.T) {
	t.Parallel()
	described := append([]string{"", "name", "algorithm", "rate", "count", "period"}, limitDetails...)
	for field := range reflect.TypeFor[policy.LimitSpec]().Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); !slices.Contains(described, name) {
			t.Errorf("limitDetails lacks %s", name)
		}
	}
}

func TestLossesAndDrops(t *testing.T) {
	t.Parallel()
	withKey := func(key ...string) func(*policy.Policy) { return func(p *policy.Policy) { p.Key = key } }
	withCount := func(count int64) func(*policy.Policy) { return func(p *policy.Policy) { p.Limits[0].Count = count } }
	inheritingTier := func(p *policy.Policy) {
		p.Limits = append(p.Limits, limiter.Limit{Name: "rate", Algorithm: limiter.TokenBucket, Count: 5, Period: time.Second})
		withTier(p.Limits[1])(p)
	}
	inMemory := quota(1000, 30)
	inMemory.Durable = false
	inMemory.InMemory = true
	for name, c := range map[string]struct {
		before, after func(*policy.Policy)
		want          string
	}{
		"key spelled otherwise":     {unchanged, withKey("header:x-api-key|ip"), ""},
		"sources swapped":           {withKey("header:A | header:B"), withKey("header:B | header:A"), "key has changed"},
		"source removed":            {unchanged, withKey("header:X-Api-Key"), "key has changed"},
		"attribute in another case": {withKey("attr:team"), withKey("attr:Team"), "key has changed"},
		"new tier with its period":  {unchanged, withTier(quota(1000, 7)), ""},
		"tier no longer durable":    {withTier(quota(1000, 30)), withTier(inMemory), "no longer durable"},
		"made durable":              {withTier(inMemory), withTier(quota(1000, 30)), ""},
		"override removed":          {withOverride(quota(5, 30)), unchanged, ""},
		"override's period removed": {withOverride(quota(5, 7)), unchanged, everyKey},
		"a little above a tenth":    {unchanged, withCount(101), ""},
		"a tenth":                   {unchanged, withCount(100), "the count of limit month falls from 1000 to 100"},
		"zero":                      {withCount(3), withCount(0), "from 3 to 0"},
		"tier removed":              {withTier(quota(50_000, 30)), unchanged, "limit month in tier pro falls from 50000 to 1000"},
		"max_count":                 {withMaxCount(1_000_000), withMaxCount(1000), "highest count of limit month falls from 1000000 to 1000"},
		"count_from removed":        {withMaxCount(1_000_000), unchanged, "highest count of limit month falls from 1000000 to 1000"},
		"drop that a tier inherits": {inheritingTier, func(p *policy.Policy) {
			inheritingTier(p)
			p.Limits[0].Count = 1
		}, "the count of limit month falls from 1000 to 1,"},
	} {
		diff := Compare(outlineOf(t, c.before), outlineOf(t, c.after))
		var problems []string
		for _, l := range diff.Losses {
			problems = append(problems, l.Problem)
		}
		for _, w := range diff.Warnings {
			problems = append(problems, w.Problem)
		}
		if len(problems) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(problems), c.want) {
			t.Errorf("%s: got %q, want %q", name, problems, c.want)
		}
	}
}

func TestFunctionsAroundSources(t *testing.T) {
	t.Parallel()
	tiers := func(by, name string) func(*policy.Policy) {
		return func(p *policy.Policy) {
			p.Tiers = policy.Tiers{By: by, Sets: []policy.TierSet{{Name: name, Limits: []limiter.Limit{quota(50_000, 30)}}}}
		}
	}
	countFrom := func(from string) func(*policy.Policy) {
		return func(p *policy.Policy) {
			p.Protect = true
			p.Counts = []policy.CountFrom{{From: from, Max: 1_000_000}}
		}
	}
	const otherTier = "values with upper-case letters in tiers.by may select another tier; all other requests keep their tier"
	for name, c := range map[string]struct {
		before, after func(*policy.Policy)
		want          []string
	}{
		"lower is added":   {tiers("attr:plan", "pro"), tiers("lower(attr:plan)", "pro"), []string{otherTier}},
		"lower is removed": {tiers("lower(attr:plan)", "pro"), tiers("attr:plan", "pro"), []string{otherTier}},
		"trim is added":    {tiers("attr:plan | jwt:plan", "Pro"), tiers("attr:plan | trim(jwt:plan)", "Pro"), []string{"with space around them in tiers.by"}},
		"unreachable tier": {tiers("attr:plan", "Pro"), tiers("lower(attr:plan)", "Pro"), []string{"no request can select the tier Pro", "in tier Pro falls from 50000 to 1000"}},
		"lowered tier":     {tiers("attr:plan", "Pro"), tiers("lower(attr:plan)", "pro"), []string{otherTier}},
		"count_from":       {countFrom("attr:seats"), countFrom("trim(attr:seats)"), nil},
	} {
		diff := Compare(outlineOf(t, c.before), outlineOf(t, c.after))
		says := func(w Warning, want string) bool { return strings.Contains(w.Problem, want) }
		if len(diff.Losses) > 0 || !slices.EqualFunc(diff.Warnings, c.want, says) {
			t.Errorf("%s: got %+v, want the warnings %q", name, diff, c.want)
		}
	}
}

func TestProtectedPolicyWarnsOnlyOfLooserLimits(t *testing.T) {
	t.Parallel()
	protect := func(p *policy.Policy) { p.Protect = true }
	for count, want := range map[int64]int{999: 0, 1001: 1} {
		diff := Compare(outlineOf(t, protect), outlineOf(t, protect, func(p *policy.Policy) { p.Limits[0].Count = count }))
		if len(diff.Warnings) != want || len(diff.Losses) > 0 {
			t.Errorf("count %d: %+v", count, diff)
		}
	}
}

func TestProtectionCoversOnlyDurableLimits(t *testing.T) {
	t.Parallel()
	protect := func(p *policy.Policy) { p.Protect = true }
	withRate := func(p *policy.Policy) { p.Limits = append(p.Limits, limiter.PerMinute(5)) }
	diff := Compare(outlineOf(t, protect, withRate), outlineOf(t, protect))
	if len(diff.Losses) != 1 || diff.LosesDurableCounts() || Refusal(diff.Losses) != nil {
		t.Errorf("losses %+v, want one that is allowed", diff.Losses)
	}

	p := policy.Policy{Name: "rate", Protect: true, Limits: []limiter.Limit{limiter.PerMinute(5)}}
	if err := p.Validate(); err == nil || !strings.HasPrefix(err.Error(), "protect: needs a durable limit") {
		t.Errorf("protect without a durable limit: %v", err)
	}
}
