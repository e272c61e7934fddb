package integration

import (
	"errors"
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

// plainQuota says nothing about where it is kept.
var plainQuota = limiter.Limit{Algorithm: limiter.Quota, Count: 10, Period: 24 * time.Hour, Align: limiter.AlignFirst}

func planWith(l limiter.Limit) policy.Policy {
	return policy.Policy{Name: "plan", Limits: []limiter.Limit{l}}
}

func quotaInMemory() limiter.Limit {
	l := plainQuota
	l.InMemory = true
	return l
}

func TestQuotaInGoSurvivesACrash(t *testing.T) {
	t.Parallel()
	o := testcluster.Options{Disks: true, Policies: []policy.Policy{planWith(plainQuota)}}
	testcluster.RunWith(t, 1, o, func(t *testing.T, c *testcluster.Cluster) {
		spendUnits(t, c.Node("n1").Node, "plan", "k", 10)
		c.Kill("n1")
		n := c.Restart("n1")
		c.Await(time.Minute, "a peek to succeed", func() bool {
			_, err := n.Peek(t.Context(), "plan", "k")
			return err == nil
		})
		wantUnits(t, n.Node, "plan", "k", 0)
	})
}

func TestQuotaInGoNeedsADirectoryOrInMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		inTier := planWith(limiter.PerHour(5))
		inTier.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{plainQuota}}}}
		n := start(t, murmurate.Options{Alone: true, Policies: policies(t, planWith(quotaInMemory()))})
		for _, p := range []policy.Policy{planWith(plainQuota), inTier} {
			_, err := murmurate.Start(ctx, murmurate.Options{Alone: true, Policies: policies(t, p)})
			for _, err := range []error{err, n.SetPolicies(policies(t, p))} {
				if err == nil || !strings.Contains(err.Error(), "InMemory") {
					t.Errorf("got %v", err)
				}
			}
		}
		testkit.Must(t, n.SetPolicies(policies(t, n.Policies().Policies()...)))
		spendUnits(t, n, "plan", "k", 10)

		if _, err := n.Take(ctx, "k", plainQuota); !errors.Is(err, policy.ErrInput) {
			t.Errorf("a check brings a quota: %v", err)
		}
		if d, err := n.Take(ctx, "k", quotaInMemory()); err != nil || !d.Allowed {
			t.Errorf("a check brings a quota in memory: %+v, %v", d, err)
		}

		testkit.Must(t, n.SetPolicies(policies(t, planWith(limiter.PerHour(5)))))
		if _, err := n.SetOverride("plan", "k", policy.Override{Limits: []limiter.Limit{plainQuota}}, 0); !errors.Is(err, policy.ErrInput) {
			t.Errorf("an override brings a quota: %v", err)
		}
	})
}

// Release 0.7 kept a plain quota in memory, and saved it at an orderly stop.
func TestQuotaThatBecomesDurableKeepsItsSavedCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t, planWith(quotaInMemory()))}
		n := start(t, o)
		spendUnits(t, n, "plan", "used", 7)
		spendUnits(t, n, "plan", "idle", 7)
		closeNode(t, n)

		o.Policies = policies(t, planWith(plainQuota))
		n = start(t, o)
		spendUnits(t, n, "plan", "used", 1)
		closeNode(t, n)

		n = start(t, o)
		wantUnits(t, n, "plan", "used", 2)
		wantUnits(t, n, "plan", "idle", 3)
	})
}

func TestQuotasNeedNoDisksInTestcluster(t *testing.T) {
	t.Parallel()
	use := func(t *testing.T, n *murmurate.Node) {
		t.Helper()
		spendUnits(t, n, "plan", "k", 7)
		testkit.Must(t, n.SetPolicies(policies(t, planWith(plainQuota))))
		wantUnits(t, n, "plan", "k", 3)
	}
	testcluster.Lone(t, use, planWith(plainQuota))
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) { use(t, c.Node("n2").Node) }, planWith(plainQuota))
}
