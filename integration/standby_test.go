package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// The word of who acts for an owner is as good as the owner's: its receipts are settled,
// and nobody waits for what it says can never pass.
func TestStandbyDecisionsAreAuthoritative(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		key := keyOf(t, n, "tokens", "n3")
		c.PowerOff("n3")
		time.Sleep(time.Second)
		d, err := n.Check(t.Context(), policy.Request{Policy: "tokens", Key: key, Cost: 100, Receipt: true})
		if err != nil || d.Source != limiter.SourceStandby {
			t.Fatalf("decided by %v: %v", d.Source, err)
		}
		for _, at := range c.Nodes() {
			if got, err := at.Settle(t.Context(), d.Receipt, 812); err != nil || got.Remaining != 1000-812 {
				t.Errorf("settled at %s, %d remain: %v", at.Name(), got.Remaining, err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := n.WaitN(ctx, "tokens", key, 1001); !errors.Is(err, murmurate.ErrNever) {
			t.Errorf("waiting for more than the limit: %v", err)
		}
	}, tokens(1000))
}

// What a client has spent as its share while an owner did not answer is charged to who has
// the key after that one's eviction.
func TestSharesCountAfterAnEviction(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		client := c.Start("c1", testcluster.NodeOptions{Role: cluster.RoleClient}).Node
		time.Sleep(2 * time.Second)
		key := keyOf(t, client, "tokens", "n1")
		c.Pause("n1")
		if d, _ := client.AllowN(t.Context(), "tokens", key, 50); !d.Allowed || d.Source != limiter.SourceShare {
			t.Fatalf("%+v", d)
		}
		c.Kill("n1")
		time.Sleep(15 * time.Second)
		if err := c.Node("n2").Evict("n1", true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := left(t, client, "tokens", key); got > 955 { // and what 17 s refill
			t.Errorf("%d of 1000 are left after 50", got)
		}
	}, tokens(1000))
}

func TestLargeSlidingLogSurvivesFailover(t *testing.T) {
	t.Parallel()
	const count, cost = 10_000_000, 100_000
	daily := policy.Policy{Name: "daily", Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: count, Period: 24 * time.Hour}}}
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		key := keyOf(t, n, "daily", "n3")
		spend := func(calls int) (admitted int) {
			for range calls {
				d, err := n.AllowN(t.Context(), "daily", key, cost)
				testkit.Must(t, err)
				if d.Allowed {
					admitted++
				}
				time.Sleep(20 * time.Millisecond)
			}
			return admitted
		}
		estimate, err := n.Check(t.Context(), policy.Request{Policy: "daily", Key: key, Cost: 10 * cost, Receipt: true})
		testkit.Must(t, err)
		before := spend(60)
		time.Sleep(time.Second)

		c.PowerOff("n3")
		time.Sleep(time.Second)
		_, err = n.Settle(t.Context(), estimate.Receipt, cost)
		testkit.Must(t, err)
		if after := spend(60); before != 60 || after != 39 {
			t.Errorf("%d calls were admitted before the failover and %d after it, want 60 and 39", before, after)
		}
	}, daily)
}
