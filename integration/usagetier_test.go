package integration

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestARowOfUsageHasTheTierOfItsLastCheck(t *testing.T) {
	t.Parallel()
	const period = 30 * time.Second
	p := listedPlan(period)
	p.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "free", Limits: p.Limits}, {Name: "pro", Limits: p.Limits}}}
	withListedPlan(t, 3, p, func(t *testing.T, c *testcluster.Cluster) {
		checks := 0
		check := func(r policy.Request) policy.Decision {
			r.Policy = "plan"
			checks++
			return testkit.Value(c.Nodes()[checks%3].Check(t.Context(), r)) // most are forwarded
		}
		settle := func(d policy.Decision) {
			testkit.Value(c.Nodes()[0].Settle(t.Context(), d.Receipt, 3))
		}
		wantTiers := func(key, want string) {
			t.Helper()
			page := testkit.Value(c.Nodes()[1].ListUsage(t.Context(), policy.UsageQuery{Policy: "plan", Key: key}))
			var tiers []string
			for _, row := range page.Rows {
				tiers = append(tiers, row.Tier)
			}
			if got := strings.Join(tiers, ","); got != want {
				t.Errorf("%s has the tiers %q, want %q", key, got, want)
			}
		}

		sleepIntoNext(period)
		early := check(policy.Request{Key: "acme", Tier: "free", Receipt: true})
		wantTiers("acme", "free")
		check(policy.Request{Key: "acme", Tier: "pro"})
		check(policy.Request{Key: "acme", Tier: "free", Peek: true})
		settle(early)
		wantTiers("acme", "pro")

		// A check that pays later leaves no counter, so its settlement opens the period.
		settle(check(policy.Request{Key: "prompt", Tier: "pro", Peek: true, Receipt: true}))
		late := check(policy.Request{Key: "late", Tier: "pro", Peek: true, Receipt: true})
		wantTiers("prompt", "pro")

		sleepIntoNext(period)
		settle(late)
		check(policy.Request{Key: "acme", Tier: "pro"})
		check(policy.Request{Key: "acme"})
		sleepIntoNext(period)
		check(policy.Request{Key: "acme", Tier: "free"})
		wantTiers("acme", "pro,,free")
		wantTiers("late", "pro")

		var backup bytes.Buffer
		testkit.Value(c.Nodes()[0].Backup(t.Context(), &backup))
		testkit.Value(c.Nodes()[0].Restore(t.Context(), &backup, murmurate.RestoreOptions{}))
		wantTiers("acme", "pro,,free")
	})
}
