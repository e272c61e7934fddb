package integration

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// roomyPlan has a daily quota that these tests do not use up.
func roomyPlan(soft bool) policy.Policy {
	p := listedPlan(24 * time.Hour)
	p.Limits[0].Count = 100_000
	p.Limits[0].Soft = soft
	return p
}

// startApart starts an empty node, and checks that it has not found n1. Without seeds, it is a cluster of one.
func startApart(t *testing.T, c *testcluster.Cluster, name string, seeds ...string) *testcluster.Node {
	t.Helper()
	n := c.Start(name, testcluster.NodeOptions{Join: append([]string{}, seeds...)})
	c.Await(10*time.Second, name+" is ready", func() bool { return n.Readiness().Ready })
	for _, m := range n.Members() {
		if m.ID == "n1" {
			t.Fatalf("%s has found n1", name)
		}
	}
	return n
}

func awaitOneCluster(c *testcluster.Cluster) {
	c.Await(30*time.Second, "one cluster", c.Agree)
	time.Sleep(3 * time.Second)
}

func settleAt(t *testing.T, n *testcluster.Node, d policy.Decision, cost int64) {
	t.Helper()
	_, err := n.Settle(t.Context(), d.Receipt, cost)
	testkit.Must(t, err)
}

func TestNewNodeAddsWhatItAdmittedAlone(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		soft bool
		// meanwhile runs while n1 is down.
		meanwhile func(t *testing.T, c *testcluster.Cluster)
		want      string
	}{
		"a hard quota": {false, func(*testing.T, *testcluster.Cluster) {}, "a:1600?"},
		"it crashes before it joins": {true, func(t *testing.T, c *testcluster.Cluster) {
			c.Kill("n2")
			chargeCustomer(t, c.Restart("n2"), "a", 30, false)
		}, "a:1630?"},
		"it stops before it joins": {false, func(t *testing.T, c *testcluster.Cluster) {
			c.Stop("n2")
			chargeCustomer(t, c.Restart("n2"), "a", 30, false)
		}, "a:1630?"},
		"another is alone too": {true, func(t *testing.T, c *testcluster.Cluster) {
			chargeCustomer(t, startApart(t, c, "n3"), "a", 30, false)
		}, "a:1630?"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "it crashes before it joins" {
				testkit.FullOnly(t)
			}
			t.Parallel()
			withListedPlan(t, 1, roomyPlan(tc.soft), func(t *testing.T, c *testcluster.Cluster) {
				chargeCustomer(t, c.Node("n1"), "a", 1000, false)
				c.Stop("n1")
				chargeCustomer(t, startApart(t, c, "n2"), "a", 600, false)
				tc.meanwhile(t, c)
				c.Restart("n1")
				awaitOneCluster(c)
				wantListed(t, c.Node("n1"), policy.UsageQuery{}, tc.want)
			})
		})
	}
}

func TestUpgradeAtANewNodeCausesNoExcess(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, listedPlan(24*time.Hour), func(t *testing.T, c *testcluster.Cluster) {
		chargeCustomer(t, c.Node("n1"), "a", 10, false)
		c.Stop("n1")
		n := c.Start("n2", testcluster.NodeOptions{Join: []string{}, Policies: []policy.Policy{roomyPlan(true)}})
		chargeCustomer(t, n, "a", 8, false)
		c.Restart("n1")
		awaitOneCluster(c)
		if row := wantListed(t, n, policy.UsageQuery{}, "a:18?")[0]; row.Excess != 0 {
			t.Errorf("the excess is %d, want 0", row.Excess)
		}
	})
}

func TestNewNodeBillsAsOneClusterWould(t *testing.T) {
	testkit.FullOnly(t)
	use := func(cost int64, tier string) func(*billedKey) {
		return func(k *billedKey) { k.use(cost, tier) }
	}
	repeated := func(k *billedKey) { k.ask(policy.Request{Cost: 25, ID: "order-1"}) }
	cases := []struct {
		name          string
		before, alone func(*billedKey)
		want          string
	}{
		{"only the sum spills", use(15, freeTier), use(12, freeTier), "credits=7/500+0 month=20/20+0"},
		{"both have spilled", use(25, freeTier), use(22, freeTier), "credits=27/500+0 month=20/20+0"},
		{"only the seed knew the plan", use(30, proTier), use(25, freeTier), "month=55/100+0"},
		{"only the new node has the key", func(*billedKey) {}, use(22, freeTier), "credits=2/500+0 month=20/20+0"},
		{"one call reaches both", repeated, repeated, "credits=5/500+0 month=20/20+0"},
	}
	for _, wasReset := range []bool{false, true} {
		t.Run(fmt.Sprint("reset ", wasReset), func(t *testing.T) {
			runPlans(t, 1, billedPolicies, func(t *testing.T, c *planCluster) {
				cases := cases
				if wasReset {
					cases = cases[:len(cases)-1] // an ID is hashed with its policy's latest reset
					testkit.Must(t, c.first().ResetPolicy("prepaid"))
					time.Sleep(time.Second)
				}
				for _, each := range cases {
					each.before(&billedKey{c, c.first(), "prepaid", each.name})
				}
				c.Stop("n1")
				n := startApart(t, c.Cluster, "n2")
				for _, each := range cases {
					each.alone(&billedKey{c, n, "prepaid", each.name})
				}
				c.Restart("n1")
				awaitOneCluster(c.Cluster)
				for _, each := range cases {
					(&billedKey{c, n, "prepaid", each.name}).wantBill(each.want)
				}

				k := &billedKey{c, n, "prepaid", cases[0].name}
				k.use(1, freeTier)
				k.wantBill("credits=8/500+0 month=20/20+0")
				k.adjust(-10, freeTier)
				k.wantBill("month=18/20+0")
			})
		})
	}
}

func TestNewNodesCallNoRowFinalWithoutTheirSeed(t *testing.T) {
	t.Parallel()
	const period = 30 * time.Second
	withListedPlan(t, 1, listedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		chargeCustomer(t, c.Node("n1"), "a", 1000, false)
		c.Kill("n1")
		n := startApart(t, c, "n2", "n1", "n2", "n3")
		startApart(t, c, "n3", "n1", "n2", "n3")
		awaitOneCluster(c)
		chargeCustomer(t, n, "a", 600, false)
		sleepIntoNext(period)
		chargeCustomer(t, n, "a", 7, false)
		time.Sleep(6 * time.Second)
		wantListed(t, n, previousUsage, "a:600?")

		c.Restart("n1")
		awaitOneCluster(c)
		time.Sleep(7 * time.Second) // until each node has tried its seeds again
		wantListed(t, n, policy.UsageQuery{Key: "a"}, "a:1600 a:7?")
	})
}

func TestReceiptsCountOnceWhenANewNodeJoins(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, roomyPlan(false), func(t *testing.T, c *testcluster.Cluster) {
		old := c.Node("n1")
		chargeCustomer(t, old, "a", 5, false)
		_, err := resetByName(t.Context(), old, "plan", "attr:customer=a")
		testkit.Must(t, err)
		estimate := func(n *testcluster.Node) policy.Decision { return chargeCustomer(t, n, "a", 100, true) }
		lower, higher, openAtOld := estimate(old), estimate(old), estimate(old)

		c.Stop("n1")
		n := startApart(t, c, "n2")
		c.Cut([]string{"n1"}, []string{"n2"})
		old = c.Restart("n1")
		time.Sleep(time.Minute) // n1 takes only later receipts for its own
		settleAt(t, n, lower, 1)
		settleAt(t, n, higher, 1000)
		settleAt(t, old, estimate(n), 20)
		openAtNew := estimate(n)

		c.Heal()
		awaitOneCluster(c)
		wantListed(t, n, policy.UsageQuery{}, "a:1221?")
		settleAt(t, n, openAtOld, 2)
		settleAt(t, old, openAtNew, 4)
		settleAt(t, old, higher, 1000)
		wantListed(t, n, policy.UsageQuery{}, "a:1027?")
	})
}

func TestChecksCountOnceWhileNewNodesJoin(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	withListedPlan(t, 1, roomyPlan(true), func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(2*time.Millisecond, time.Millisecond)
		c.Start("n2", testcluster.NodeOptions{})
		awaitOneCluster(c)
		c.Pause("n1")
		startApart(t, c, "n3")
		startApart(t, c, "n4", "n1", "n3")
		c.Cut([]string{"n1", "n2"}, []string{"n3", "n4"})
		c.Resume("n1")
		time.Sleep(2 * time.Second)

		var admitted atomic.Int64
		var joined atomic.Bool
		var callers sync.WaitGroup
		for _, n := range c.Nodes() {
			repeated := policy.Request{Policy: "plan", Key: "attr:customer=a", ID: n.Name()}
			_, err := n.Check(t.Context(), repeated)
			testkit.Must(t, err)
			admitted.Add(1)
			callers.Go(func() {
				for !joined.Load() {
					_, _ = n.Check(t.Context(), repeated) // whatever the answer, it must not count again
					if d, _ := n.Check(t.Context(), policy.Request{Policy: "plan", Key: "attr:customer=a"}); d.Allowed {
						admitted.Add(1)
					}
					time.Sleep(time.Millisecond)
				}
			})
		}
		c.Heal()
		c.Await(30*time.Second, "one cluster", c.Agree)
		time.Sleep(time.Second)
		joined.Store(true)
		callers.Wait()
		time.Sleep(3 * time.Second)
		wantListed(t, c.Node("n1"), policy.UsageQuery{}, fmt.Sprintf("a:%d?", admitted.Load()))
	})
}

func TestRestoredUsageIsNotAddedToItsSource(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, roomyPlan(true), func(t *testing.T, c *testcluster.Cluster) {
		chargeCustomer(t, c.Node("n1"), "a", 1000, false)
		var backup bytes.Buffer
		_, err := c.Node("n1").Backup(t.Context(), &backup)
		testkit.Must(t, err)
		c.Kill("n1")

		time.Sleep(time.Second)
		n := startApart(t, c, "n2")
		_, err = n.Restore(t.Context(), &backup, murmurate.RestoreOptions{})
		testkit.Must(t, err)
		chargeCustomer(t, n, "a", 600, false)
		c.Restart("n1")
		awaitOneCluster(c)
		wantListed(t, n, policy.UsageQuery{}, "a:1600?")
	})
}
