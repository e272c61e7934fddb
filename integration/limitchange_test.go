package integration

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var (
	monthlyQuota = limiter.Limit{Algorithm: limiter.Quota, Count: 1000, Period: 30 * 24 * time.Hour, Align: limiter.AlignFirst, Durable: true}
	burstLimit   = limiter.Limit{Name: "burst", Algorithm: limiter.TokenBucket, Count: 5000, Period: time.Minute}
)

func monthlyAs(name, counter string) limiter.Limit {
	l := monthlyQuota
	l.Name = name
	l.Counter = counter
	return l
}

func apiWith(limits ...limiter.Limit) policy.Policy {
	return policy.Policy{Name: "api", Limits: limits}
}

// startLogged starts a lone node that writes its log to log, and closes it with the test.
func startLogged(t *testing.T, dir string, log *testkit.Log, p policy.Policy) *murmurate.Node {
	t.Helper()
	return start(t, murmurate.Options{Alone: true, DataDir: dir, Policies: policies(t, p), Logger: slog.New(slog.NewTextHandler(log, nil))})
}

func TestChangedQuotaKeepsItsCountsOrIsRefused(t *testing.T) {
	t.Parallel()
	weekly := monthlyQuota
	otherKey := apiWith(monthlyQuota)
	otherName := apiWith(monthlyQuota)
	weekly.Period = 7 * 24 * time.Hour
	otherKey.Key = []string{"attr:team"}
	otherName.Name = "v2"
	tiered := apiWith(monthlyAs("month", "api"), burstLimit)
	tiered.Overrides = []policy.Override{{Key: "k", Limits: []limiter.Limit{monthlyAs("month", "")}}}
	for name, c := range map[string]struct {
		after policy.Policy
		limit string // the quota's name in decisions, if it has its counts
		fix   string
	}{
		"a second limit":         {after: apiWith(monthlyQuota, burstLimit), limit: "api"},
		"renamed with a counter": {after: apiWith(monthlyAs("month", "api"), burstLimit), limit: "api/month"},
		"and an override":        {after: tiered, limit: "api/month"},
		"renamed":                {after: apiWith(monthlyAs("month", ""), burstLimit), fix: "if it is now called month, add `counter: api` to that limit"},
		"another period":         {after: apiWith(weekly), fix: "the name or counter api, algorithm quota, period 720h"},
		"removed":                {after: apiWith(burstLimit)},
		"another key":            {after: otherKey, fix: "the policy had no `key`"},
		"another policy":         {after: otherName, fix: `name it "api" again`},
	} {
		for _, how := range []string{"reload", "restart"} {
			t.Run(name+", "+how, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				n := startLogged(t, dir, new(testkit.Log), apiWith(monthlyQuota))
				before, err := n.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Cost: 700, Receipt: true})
				testkit.Must(t, err)
				if how == "reload" {
					err = n.SetPolicies(policies(t, c.after))
				} else {
					testkit.Must(t, n.Close(t.Context()))
					n, err = murmurate.Start(t.Context(), murmurate.Options{Alone: true, DataDir: dir, Policies: policies(t, c.after)})
				}
				if c.fix != "" {
					wantNewCounterRefusal(t, "the change", err, c.fix)
					return
				}
				testkit.Must(t, err)
				defer func() { testkit.Must(t, n.Close(t.Context())) }()
				if c.limit == "" {
					return
				}
				after, err := n.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Cost: 100, Receipt: true})
				if err != nil || after.Limits[0].Name != c.limit || after.Limits[0].Remaining != 200 {
					t.Fatalf("%+v, %v; want 200 left of %s", after.Limits, err, c.limit)
				}
				for i, receipt := range []string{before.Receipt, after.Receipt} {
					d, err := n.Settle(t.Context(), receipt, 0)
					if want := int64(900 + 100*i); err != nil || d.Limits[0].Name != c.limit || d.Limits[0].Remaining != want {
						t.Errorf("settlement %d: %+v, %v; want %d left of %s", i, d.Limits, err, want, c.limit)
					}
				}
			})
		}
	}
}

func TestFollowingTheAdviceRestoresTheCountsQuietly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log := new(testkit.Log)
	for _, l := range []limiter.Limit{monthlyQuota, monthlyAs("month", ""), monthlyAs("month", ""), monthlyAs("month", "api")} {
		p := apiWith(l)
		if l.Name != "" && l.Counter == "" {
			p.StartOver = "api-63e6f960" // the value stays the same in later releases
		}
		n := startLogged(t, dir, log, p)
		d, err := n.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Cost: 100})
		if l.Counter != "" && d.Remaining != 800 {
			t.Errorf("%d left after the fix, want 800", d.Remaining)
		}
		if err := cmp.Or(err, n.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	if len(log.Lines("level=WARN")) > 0 || strings.Count(log.String(), "no longer apply") != 2 {
		t.Errorf("want a line for each change, and no warning, got:\n%s", log)
	}
}

func TestOverrideFollowsARenamedLimit(t *testing.T) {
	t.Parallel()
	n := startLogged(t, t.TempDir(), new(testkit.Log), apiWith(monthlyAs("old", "")))
	larger := monthlyAs("old", "")
	larger.Count = 3000
	if _, err := n.SetOverride("api", "k", policy.Override{Limits: []limiter.Limit{larger}}, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Cost: 700}); err != nil {
		t.Fatal(err)
	}
	if err := n.SetPolicies(policies(t, apiWith(monthlyAs("new", "old")))); err != nil {
		t.Fatal(err)
	}
	wantRemaining(t, n, "api", "k", 2300)
}

func TestLimitNamesAndCountersAreUnique(t *testing.T) {
	t.Parallel()
	tiered := apiWith(monthlyQuota)
	tiered.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{monthlyAs("", "old")}}}}
	for field, p := range map[string]policy.Policy{
		"limits[1].name":                  apiWith(monthlyQuota, monthlyQuota),
		"limits[2].name":                  apiWith(monthlyQuota, burstLimit, monthlyAs("api", "")),
		"limits[1].counter":               apiWith(monthlyAs("a", "burst"), burstLimit),
		"limits[0].counter":               apiWith(monthlyAs("a", "no name")),
		"tiers.sets[0].limits[0].counter": tiered,
	} {
		if faults := policy.InputErrors(p.Validate()); !slices.ContainsFunc(faults, func(f *policy.InputError) bool { return f.Field == field }) {
			t.Errorf("want an error in %s, got %v", field, faults)
		}
	}
}

// The lower limit arrives with a deploy, so the bucket is saved or handed off in between.
func TestBucketLoweredByADeploy(t *testing.T) {
	t.Parallel()
	daily := func(count int64) policy.Policy {
		return apiWith(limiter.Limit{Algorithm: limiter.TokenBucket, Count: count, Period: 24 * time.Hour})
	}
	verify := func(t *testing.T, n *murmurate.Node) {
		t.Helper()
		if d, _ := n.Allow(t.Context(), "api", "k"); d.Allowed || d.RetryAfter > 15*time.Minute {
			t.Errorf("%+v, want a wait of at most 1/100 of a day", d.Result)
		}
	}
	spend := policy.Request{Policy: "api", Key: "k", Cost: 50_000}

	dir := t.TempDir()
	n := startLogged(t, dir, new(testkit.Log), daily(100_000))
	if _, err := n.Check(t.Context(), spend); err != nil || n.Close(t.Context()) != nil {
		t.Fatal("cannot spend and save:", err)
	}
	verify(t, startLogged(t, dir, new(testkit.Log), daily(100)))

	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{daily(100_000)}})
		if _, err := c.Start("old", testcluster.NodeOptions{}).Check(t.Context(), spend); err != nil {
			t.Fatal(err)
		}
		next := c.Start("new", testcluster.NodeOptions{Policies: []policy.Policy{daily(100)}})
		together(c)
		c.Stop("old")
		verify(t, next.Node)
	})
}
