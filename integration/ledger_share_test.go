package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func (c shareTrial) isolateN3() {
	c.Cut([]string{"n3"}, []string{"n1", "n2"})
	time.Sleep(3 * time.Second)
	wantNoOwner(c.t, c.Node("n3"), "plan", "unused")
}

// receipts makes one check for each key at a node, and requires that it is admitted.
func (c shareTrial) receipts(node, id string, cost int64) (receipts []string) {
	c.t.Helper()
	for _, key := range planKeys {
		d, err := c.Node(node).Check(c.t.Context(), policy.Request{Policy: "plan", Key: key, ID: id, Cost: cost, Receipt: true})
		if !d.Allowed {
			c.t.Fatalf("%s denied %s: %v, %+v", node, key, err, d)
		}
		receipts = append(receipts, d.Receipt)
	}
	return receipts
}

func (c shareTrial) settleAll(node string, receipts []string, cost int64) {
	c.t.Helper()
	for _, receipt := range receipts {
		settled(c.t, c.Node(node).Node, receipt, cost)
	}
}

func TestShareChargesARepeatOnce(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 3, func(c shareTrial) {
		c.isolateN3()
		first := c.receipts("n3", "order", 5)
		repeat := func(when string) {
			time.Sleep(1001 * time.Millisecond)
			for i, receipt := range c.receipts("n3", "order", 5) {
				if receipt != first[i] {
					c.t.Errorf("%s, a repeat of %s got another receipt", when, planKeys[i])
				}
			}
		}
		repeat("in the outage")
		repeat("later in the outage")
		atOwner := c.receipts("n1", "order", 5)
		c.Heal()
		c.charged(55)
		repeat("after the outage")
		c.isolateN3()
		repeat("in the next outage")
		c.settleAll("n3", first, 2)
		c.settleAll("n2", atOwner, 2)
		c.Heal()
		c.charged(58)
	})
}

func TestSharesChargeOneIDOnce(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 3, func(c shareTrial) {
		c.Cut([]string{"n1"}, []string{"n2"})
		c.isolateN3()
		for _, n := range []string{"n1", "n2", "n3"} {
			c.settleAll(n, c.receipts(n, "order", 5), 7)
			time.Sleep(time.Second)
		}
		c.Heal()
		c.charged(53)
	})
}

func TestShareIsSettledAtAnyNode(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 3, func(c shareTrial) {
		ofOwner := c.receipts("n1", "", 10)
		c.isolateN3()
		c.settleAll("n3", ofOwner, 8)
		c.settleAll("n1", c.receipts("n3", "", 6), 1) // before the check arrives
		late := c.receipts("n3", "", 6)

		c.Cut([]string{"n1"}, []string{"n2"})
		time.Sleep(3 * time.Second)
		c.settleAll("n2", c.receipts("n3", "", 6), 2) // without an owner
		c.lose("n2")
		c.Heal()
		c.Restart("n2")
		c.charged(60 - 8 - 1 - 6 - 2)
		c.settleAll("n2", late, 4)
		c.charged(60 - 8 - 1 - 4 - 2)
	})
}

func TestShareRenewsAfterEachOutage(t *testing.T) {
	runShared(t, 3, func(c shareTrial) {
		c.admits("n1", 5, 5)
		left := 55
		for _, want := range testkit.Pick(t, []int{20, 20}, []int{20, 20, 15, 0}) {
			c.isolateN3()
			c.admits("n3", 22, want)
			c.Heal()
			left -= want
			c.charged(int64(left))
		}
	})
}

func TestShareKnowsThatAKeyIsSpent(t *testing.T) {
	runShared(t, 3, func(c shareTrial) {
		c.receipts("n1", "", 57)
		c.admits("n3", 1, 1)
		c.isolateN3()
		c.admits("n3", 5, 2)
		time.Sleep(15 * time.Second) // a provisional group forms
		c.admits("n3", 1, 0)
	})
}

func TestShareRespectsAReset(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 3, func(c shareTrial) {
		c.isolateN3()
		c.admits("n3", 5, 5)
		open := c.receipts("n3", "", 3)
		time.Sleep(10 * time.Millisecond)
		for _, key := range planKeys {
			if _, err := resetByName(c.t.Context(), c.Node("n1"), "plan", key); err != nil {
				c.t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Millisecond)
		c.admits("n3", 2, 2)
		c.settleAll("n3", open, 9)
		c.Heal()
		c.charged(58)
	})
}

// spend has n3 admit a check for an amount of money, and returns its receipt if it has an ID.
func (c shareTrial) spend(key, id string, amount policy.Amount) string {
	c.t.Helper()
	costs := policy.Costs{}.WithAmount("usd", amount)
	d, err := c.Node("n3").Check(c.t.Context(), policy.Request{Policy: "plan", Key: key, ID: id, Costs: &costs, Receipt: id != ""})
	if !d.Allowed {
		c.t.Fatalf("%s was denied: %v, %+v", key, err, d)
	}
	return d.Receipt
}

func TestShareIsExactThroughStallsAndCrashes(t *testing.T) {
	testkit.FullOnly(t)
	const rounds = 24
	plan, err := parsePolicies(t, `
- name: plan
  on_unreachable: share
  limits: [{algorithm: quota, rate: 5000/month, unit: usd}]
`).Policy("plan")
	if err != nil {
		t.Fatal(err)
	}
	runShared(t, 3, func(c shareTrial) {
		c.Delay(time.Millisecond, time.Millisecond)
		faults := map[int]func(){
			2:  func() { c.Stall("n1", 2*time.Second) },
			7:  func() { c.PowerOff("n2") },
			9:  func() { c.Restart("n2") },
			14: func() { c.CutOneWay([]string{"n1", "n2"}, []string{"n3"}) }, // calls arrive, but answers do not
			15: func() { wantNoOwner(c.t, c.Node("n3"), "plan", "unused") },
			16: c.Heal,
			20: func() { c.Kill("n1") },
			22: func() { c.Restart("n1") },
		}
		for round := range rounds {
			if fault := faults[round]; fault != nil {
				fault()
			}
			for _, key := range planKeys {
				c.spend(key, "", 1)
				c.spend(key, fmt.Sprint(round), 7)
				receipt := c.spend(key, fmt.Sprint(round), 7)
				if _, err := c.Node("n3").SettleCosts(c.t.Context(), receipt, policy.Costs{}.WithAmount("usd", 3)); err != nil {
					c.t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		c.charged(plan.Limits[0].Count - rounds*(1+3))
	}, *plan)
}

func TestClientWithoutADiskVoidsItsChecks(t *testing.T) {
	t.Parallel()
	testcluster.RunWith(t, 0, testcluster.Options{Policies: []policy.Policy{sharedPlan()}}, func(t *testing.T, nodes *testcluster.Cluster) {
		c := shareTrial{nodes, t}
		c.Start("n1", testcluster.NodeOptions{DataDir: t.TempDir()})
		client := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		time.Sleep(3 * time.Second)
		c.admits("client", 1, 1)
		c.CutOneWay([]string{"n1"}, []string{"client"}) // the check arrives, but its answer does not
		d, _ := client.Check(c.t.Context(), policy.Request{Policy: "plan", Key: "a", OnUnreachable: new(policy.Deny)})
		if pending := client.Status().PendingUsage; d.Allowed || pending != 1 {
			c.t.Fatalf("got %+v with %d pending calls, want a refusal and its void", d, pending)
		}
		time.Sleep(5 * time.Second)
		c.Heal()
		c.charged(59)
	})
}

func TestLeavingNodeDeliversItsShareDuringTheHandoff(t *testing.T) {
	t.Parallel()
	runBudgets(t, []policy.Unreachable{policy.Share, policy.Share}, func(t *testing.T, c *testcluster.Cluster) {
		key := ruleKey(usersAt(c, 1, "n2", "n2")[0])
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		d, _ := c.Node("n1").Allow(t.Context(), "a", key)
		if !d.Allowed || d.Source != limiter.SourceShare {
			t.Fatalf("got %+v, want an admission by the share", d)
		}
		time.AfterFunc(1200*time.Millisecond, c.Heal)
		c.StopWithin("n1", 20*time.Second)
		time.Sleep(intentsDone)
		wantUsed(t, c.Node("n2"), "a", key, 1)
	})
}
