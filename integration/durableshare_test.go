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

// sharedPlan is a monthly quota of 60 with on_unreachable: share, beside a rate that is not durable.
func sharedPlan() policy.Policy {
	quota := monthly.Limits[0].WithName("month")
	quota.Count = 60
	return policy.Policy{Name: "plan", OnUnreachable: policy.Share, Limits: []limiter.Limit{quota, limiter.PerHour(6000).WithName("hour")}}
}

// planKeys are enough keys for each node to own some.
var planKeys = []string{"a", "b", "c", "d", "e", "f", "g", "h"}

type shareTrial struct {
	*testcluster.Cluster
	t *testing.T
}

func runShared(t *testing.T, size int, test func(c shareTrial), policies ...policy.Policy) {
	t.Parallel()
	if policies == nil {
		policies = []policy.Policy{sharedPlan()}
	}
	testcluster.RunWith(t, size, testcluster.Options{Disks: true, Policies: policies}, func(t *testing.T, c *testcluster.Cluster) {
		time.Sleep(time.Second)
		test(shareTrial{c, t})
	})
}

// admits makes calls for each key at a node, and requires that want of them pass and none fails.
func (c shareTrial) admits(node string, calls, want int) {
	c.t.Helper()
	var batch []policy.Request
	for range calls {
		for _, key := range planKeys {
			batch = append(batch, policy.Request{Policy: "plan", Key: key})
		}
	}
	got := make(map[string]int)
	for i, o := range c.Node(node).CheckAll(c.t.Context(), batch) {
		if o.Decision.Source == limiter.SourceFailClosed {
			c.t.Fatalf("%s refused a call: %v", node, o.Err)
		}
		if o.Decision.Allowed {
			got[batch[i].Key]++
		}
	}
	for _, key := range planKeys {
		if got[key] != want {
			c.t.Errorf("%s admitted %d of %d calls of %s, want %d", node, got[key], calls, key, want)
		}
	}
}

// charged requires that the cluster recovers, and that each key then has want units left.
func (c shareTrial) charged(want int64) {
	c.t.Helper()
	c.Await(time.Minute, "pending usage to be charged", func() bool {
		for _, n := range c.Nodes() {
			if n.Status().PendingUsage > 0 {
				return false
			}
		}
		return c.Agree() && c.Connected()
	})
	time.Sleep(3 * time.Second)
	for _, key := range planKeys {
		d, err := c.Node("n1").Peek(c.t.Context(), "plan", key)
		if err != nil || !d.Source.Whole() || d.Limits[0].Remaining != want {
			c.t.Errorf("%s has %d left by %v (%v), want %d", key, d.Limits[0].Remaining, d.Source, err, want)
		}
	}
}

func (c shareTrial) lose(nodes ...string) {
	for _, name := range nodes {
		c.Kill(name)
	}
	time.Sleep(time.Second)
}

func TestDurableShareOfTwoNodesSurvivesRestarts(t *testing.T) {
	runShared(t, 2, func(c shareTrial) {
		c.admits("n1", 5, 5)
		c.lose("n1")
		c.admits("n2", 10, 10)
		time.Sleep(10 * time.Second) // a provisional group forms
		c.admits("n2", 10, 10)
		c.lose("n2")
		c.Restart("n2")
		c.admits("n2", 20, 10)
		c.Restart("n1")
		c.charged(25)
		c.lose("n1", "n2")
		c.Restart("n2")
		c.admits("n2", 30, 25) // the share is renewed, but only 25 are left
		c.Restart("n1")
		c.charged(0)
	})
}

func TestDurableShareAdmitsNoMoreThanTheCopyHasLeft(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 2, func(c shareTrial) {
		c.admits("n1", 53, 53)
		c.lose("n1")
		c.admits("n2", 3, 3)
		c.lose("n2")
		c.Restart("n2") // whose copy is now from its disk
		c.admits("n2", 10, 4)
		c.Restart("n1")
		c.charged(0)
	})
}

func TestDurableShareWithoutAMajority(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 3, func(c shareTrial) {
		c.lose("n1", "n2")
		c.admits("n3", 15, 15)
		time.Sleep(10 * time.Second)
		c.admits("n3", 15, 5)
		c.Restart("n1")
		c.Restart("n2")
		c.charged(40)
	})
}

func TestDurableShareBoundInASplit(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 2, func(c shareTrial) {
		c.Cut([]string{"n1"}, []string{"n2"})
		time.Sleep(2 * time.Second)
		c.admits("n1", 70, 60)
		c.admits("n2", 70, 30)
		c.Heal()
		c.charged(0)
	})
}

// The owner has charged the usage, and the sender dies before it has the answer.
func TestDurableShareCrashWhileReconciling(t *testing.T) {
	testkit.FullOnly(t)
	runShared(t, 3, func(c shareTrial) {
		c.Cut([]string{"n3"}, []string{"n1", "n2"})
		time.Sleep(2 * time.Second)
		c.admits("n3", 7, 7)
		c.Slow("n3", 20*time.Millisecond)
		c.Heal()
		inDoubt := func() bool {
			for _, key := range planKeys {
				if d, _ := c.Node("n1").Peek(c.t.Context(), "plan", key); d.Source.Whole() && d.Limits[0].Remaining == 53 {
					return true
				}
			}
			return false
		}
		for end := time.Now().Add(30 * time.Second); !inDoubt(); time.Sleep(2 * time.Millisecond) {
			if time.Now().After(end) {
				c.t.Fatal("no usage was charged")
			}
		}
		if c.Node("n3").Status().PendingUsage == 0 {
			c.t.Fatal("the sender has every answer already")
		}
		c.lose("n3")
		c.Restart("n3")
		c.charged(53)
	})
}

func TestDurableShareEndsWithItsPeriod(t *testing.T) {
	testkit.FullOnly(t)
	p := sharedPlan()
	p.Limits[0].Period = time.Minute
	p.Limits[0].Calendar = limiter.Minute
	runShared(t, 2, func(c shareTrial) {
		c.lose("n1")
		c.admits("n2", 40, 30)
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(61 * time.Second)))
		c.admits("n2", 4, 4)
		c.Restart("n1")
		c.charged(56)
	}, p)
}

func TestDurableShareSettlements(t *testing.T) {
	runShared(t, 2, func(c shareTrial) {
		c.lose("n1")
		var receipts [][3]string
		for _, key := range planKeys {
			var r [3]string
			for i := range r {
				d, _ := c.Node("n2").Check(c.t.Context(), policy.Request{Policy: "plan", Key: key, Cost: 8, Receipt: true})
				r[i] = d.Receipt
			}
			settled(c.t, c.Node("n2").Node, r[0], 1)
			settled(c.t, c.Node("n2").Node, r[1], 11)
			receipts = append(receipts, r)
		}
		c.lose("n2")
		c.Restart("n2")
		for _, r := range receipts {
			settled(c.t, c.Node("n2").Node, r[1], 11) // a repeat
		}
		c.admits("n2", 12, 10)
		c.Restart("n1")
		c.charged(30)
		for _, r := range receipts {
			settled(c.t, c.Node("n1").Node, r[1], 11) // a repeat at another node
			settled(c.t, c.Node("n1").Node, r[2], 3)
		}
		c.charged(35)
	})
}

// A request that one policy denies charges no other.
func TestDurableShareOfSeveralPolicies(t *testing.T) {
	testkit.FullOnly(t)
	small := sharedPlan()
	large := sharedPlan()
	large.Name = "large"
	large.Limits[0].Count = 100
	large.Cost = policy.Cost{Default: 10}
	runShared(t, 2, func(c shareTrial) {
		c.lose("n1")
		for _, key := range planKeys {
			for i := range 7 {
				d, _ := c.Node("n2").Check(c.t.Context(), policy.Request{Key: key, Attributes: visitor{}})
				if d.Allowed != (i < 5) || d.Source != limiter.SourceShare {
					c.t.Fatalf("call %d of %s: %+v", i+1, key, d)
				}
			}
		}
		c.Restart("n1")
		c.charged(55)
	}, small, large)
}

func TestDurableShareRefusals(t *testing.T) {
	runShared(t, 2, func(c shareTrial) {
		c.lose("n1")
		for i, r := range []policy.Request{{OnCut: new(policy.Conserve)}, {OnUnreachable: new(policy.Local)}} {
			r.Policy = "plan"
			r.Key = fmt.Sprint(i)
			if d, _ := c.Node("n2").Check(c.t.Context(), r); d.Source != limiter.SourceFailClosed || d.OnUnreachable != policy.Deny {
				c.t.Errorf("request %d: %+v, want a refusal", i, d)
			}
		}
	})
}

func TestDurableShareNeedsADataDirectory(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 1, func(t *testing.T, c *testcluster.Cluster) {
		client := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient, Policies: []policy.Policy{sharedPlan()}})
		c.Kill("n1")
		if d, _ := client.Allow(t.Context(), "plan", "a"); d.Source != limiter.SourceFailClosed || d.OnUnreachable != policy.Deny {
			t.Errorf("got %+v, want a refusal", d)
		}
	})
}
