package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const loweredKeys = 20

func loweredPolicies() []policy.Policy {
	daily := limiter.Limit{Name: "day", Algorithm: limiter.FixedWindow, Count: 100, Period: 24 * time.Hour}
	slots := limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: 100, Period: time.Hour}
	return []policy.Policy{named("refund", daily), named("reset", daily), named("release", slots), named("kept", daily)}
}

// chargeToLower charges keys of all owners. It returns a function that gives all back, except in "kept".
func chargeToLower(t *testing.T, n *murmurate.Node) (lower func()) {
	var receipts, leases []string
	for i := range loweredKeys {
		key := fmt.Sprint(i)
		spendUnits(t, n, "reset", key, 40)
		spendUnits(t, n, "kept", key, 40)
		receipts = append(receipts, estimated(t, n, policy.Request{Policy: "refund", Key: key, Cost: 40}))
		grant, err := n.Grant(t.Context(), policy.Request{Policy: "release", Key: key, TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		leases = append(leases, grant.Token)
	}
	time.Sleep(time.Second)
	return func() {
		for i := range loweredKeys {
			settled(t, n, receipts[i], 0)
			if _, err := n.Reset(t.Context(), "reset", fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
			if _, err := n.Release(t.Context(), leases[i]); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestAReturningNodeUndoesNothing(t *testing.T) {
	t.Parallel()
	type story func(t *testing.T, c *testcluster.Cluster, lower func())
	isolate := func(c *testcluster.Cluster) { c.Cut([]string{"n3"}, []string{"n1", "n2"}) }
	// The isolated node admits limits in full after a while. What it counts then must survive.
	longSplit := func(t *testing.T, c *testcluster.Cluster, lower func()) {
		isolate(c)
		time.Sleep(2 * time.Second)
		wantNoOwner(t, c.Node("n3"), "kept", "unused")
		time.Sleep(16 * time.Second)
		lower()
		for i := range loweredKeys {
			spendUnits(t, c.Node("n3").Node, "kept", fmt.Sprint("apart", i), 70)
			left(t, c.Node("n3").Node, "reset", fmt.Sprint(i))
		}
		c.Heal()
		time.Sleep(15 * time.Second)
		for i := range loweredKeys {
			wantUnits(t, c.Node("n1").Node, "kept", fmt.Sprint("apart", i), 30)
		}
	}
	disks := testcluster.Options{Disks: true}
	for name, test := range map[string]struct {
		options testcluster.Options
		story   story
	}{
		"stall": {disks, func(t *testing.T, c *testcluster.Cluster, lower func()) {
			c.Pause("n3")
			time.Sleep(time.Second)
			lower()
			time.Sleep(time.Second)
			wantNoOwner(t, c.Node("n3"), "kept", "unused")
			c.Resume("n3")
		}},
		"just before a split": {disks, func(t *testing.T, c *testcluster.Cluster, lower func()) {
			lower()
			isolate(c)
			time.Sleep(2 * time.Second)
			wantNoOwner(t, c.Node("n3"), "kept", "unused")
			c.Heal()
		}},
		"long split":             {disks, longSplit},
		"eviction":               {testcluster.Options{Disks: true, EvictAfter: 5 * time.Second}, longSplit},
		"eviction without disks": {testcluster.Options{EvictAfter: 5 * time.Second}, longSplit},
		"late start": {disks, func(_ *testing.T, c *testcluster.Cluster, lower func()) {
			isolate(c)
			c.Stop("n3")
			time.Sleep(time.Second)
			lower()
			c.Restart("n3")
			time.Sleep(20 * time.Second)
			c.Heal()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "stall" {
				testkit.FullOnly(t)
			}
			test.options.Policies = loweredPolicies()
			testcluster.RunWith(t, 3, test.options, func(t *testing.T, c *testcluster.Cluster) {
				test.story(t, c, chargeToLower(t, c.Node("n1").Node))
				time.Sleep(10 * time.Second)
				for i := range loweredKeys {
					for name, want := range map[string]int64{"refund": 100, "reset": 100, "release": 100, "kept": 60} {
						wantUnits(t, c.Node("n3").Node, name, fmt.Sprint(i), want)
					}
				}
			})
		})
	}
}

// The owner is cut off after the check, and is removed before the settlement reaches it.
func TestTheNextOwnerSettlesAnOrdinaryReceipt(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		key := keyOf(t, n, "tokens", "n2")
		receipt := estimated(t, n, policy.Request{Policy: "tokens", Key: key, Cost: 10})
		awaitReplica(c, n)
		c.Reject([]string{"n1"}, []string{"n2"})
		n.SettleSoon(receipt, 1)
		time.Sleep(800 * time.Millisecond)
		wantValue(t, "connected during the fault", c.Connected(), false)
		c.Heal()
		time.Sleep(3 * time.Second)
		wantUnits(t, n, "tokens", key, 999)
	}, tokens(1000))
}

func TestCountsOfASideOutlastTheNodeThatMadeThem(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.RunWith(t, 2, testcluster.Options{Disks: true, Policies: loweredPolicies()}, func(t *testing.T, c *testcluster.Cluster) {
		c.Pause("n1")
		time.Sleep(2 * time.Second)
		wantNoOwner(t, c.Node("n2"), "kept", "unused")
		time.Sleep(16 * time.Second)
		spendUnits(t, c.Node("n2").Node, "kept", "k", 70)
		c.Start("n3", testcluster.NodeOptions{})
		time.Sleep(15 * time.Second)
		c.Kill("n2")
		c.Resume("n1")
		time.Sleep(20 * time.Second)
		wantUnits(t, c.Node("n1").Node, "kept", "k", 30)
	})
}
