package integration

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const customerPlan = `
- name: plan
  key: [attr:customer]
  store_keys: true
  limits: [{name: month, algorithm: quota, rate: 100/month}]
`

// withoutKey returns policies that count each key as it is written, as release 0.7 does in every policy.
func withoutKey(policies string) string {
	var kept []string
	for line := range strings.Lines(policies) {
		if !strings.HasPrefix(line, "  key: ") {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "")
}

func byWorker(key string, cost int64) policy.Request {
	return policy.Request{Policy: "plan", Key: key, Cost: cost}
}

func byMiddleware(customer string, cost int64) policy.Request {
	return policy.Request{Policy: "plan", Attributes: policy.Values{Attrs: map[string]string{"customer": customer}}, Cost: cost}
}

// wantLeft makes a check that must be admitted.
func wantLeft(t *testing.T, n *testcluster.Node, r policy.Request, want int64) policy.Decision {
	t.Helper()
	d, err := n.Check(t.Context(), r)
	if err != nil || !d.Allowed || d.Remaining != want {
		t.Fatalf("the check is allowed: %t, and leaves %d, want %d (%v)", d.Allowed, d.Remaining, want, err)
	}
	return d
}

// restoreSeparateCounts gives c the counts that fill makes in a cluster which counts keys as they are written. It
// returns that cluster's backup.
func restoreSeparateCounts(c *planCluster, policies string, fill func(n *testcluster.Node)) []byte {
	earlier := startSettled(c.t, 1, testcluster.Options{Disks: true, Policies: parsePolicies(c.t, withoutKey(policies)).Policies()})
	fill(earlier.Nodes()[0])
	file := backUp(c.t, earlier.Nodes()[0])
	restore(c.t, c.first(), file)
	return file
}

// bothSpellings charges each customer 3 by its value, and 4 by its full key.
func bothSpellings(t *testing.T, customers ...string) func(*testcluster.Node) {
	return func(n *testcluster.Node) {
		for _, customer := range customers {
			spendQuota(t, n, "plan", customer, 3)
			spendQuota(t, n, "plan", "attr:customer="+customer, 4)
		}
	}
}

func TestEverySpellingOfAKeyHasOneCounter(t *testing.T) {
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		ctx := t.Context()
		nodes := c.Nodes()
		targets := []policy.Target{
			{Policy: "plan", Key: "acme"},
			{Policy: "plan", Key: "attr:customer=acme"},
			{Policy: "plan", Attributes: byMiddleware("acme", 0).Attributes},
		}
		wantLeft(t, nodes[0], byMiddleware("acme", 1), 99)
		wantLeft(t, nodes[1], byWorker("acme", 1), 98)
		wantLeft(t, nodes[2], byWorker("attr:customer=acme", 1), 97)
		for i, target := range targets {
			d, err := nodes[i].Adjust(ctx, policy.Adjustment{Target: target, Cost: 10})
			testkit.Must(t, err)
			wantValue(t, "the rest after an adjustment", d.Remaining, int64(87-10*i))
		}
		for _, target := range targets {
			wantValue(t, "the rest in a peek", testkit.Value(nodes[0].PeekTarget(ctx, target)).Decision.Remaining, 67)
		}
		wantListed(t, nodes[0], policy.UsageQuery{}, "acme:33?")

		setOverride(t, nodes[0], targets[2], policy.Override{Blocked: true}, 0)
		c.check(byWorker("acme", 1), false)
		wantValue(t, "the override is removed", testkit.Value(nodes[0].RemoveTargetOverride(targets[0])), true)
		c.check(byWorker("acme", 1), true)

		testkit.Value(nodes[0].Pause(ctx, byWorker("acme", 0), time.Minute))
		c.check(byMiddleware("acme", 1), false)
	})
}

func TestAnAddressMeansTheAddress(t *testing.T) {
	const policies = `
- name: plan
  key: [header:X-Api-Key | ip]
  store_keys: true
  limits: [{algorithm: quota, rate: 100/month}]
  overrides: [{key: 198.51.100.1, unlimited: true}]
`
	from := func(address, header string) policy.Request {
		values := policy.Values{IP: netip.MustParseAddr(address), Headers: map[string]string{"X-Api-Key": header}}
		return policy.Request{Policy: "plan", Attributes: values}
	}
	runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
		n := c.first()
		restoreSeparateCounts(c, policies, func(n *testcluster.Node) { spendQuota(t, n, "plan", "203.0.113.9", 10) })

		// A caller that sends an address as its header gets neither the counts nor the override of that address.
		wantLeft(t, n, from("192.0.2.1", "203.0.113.9"), 99)
		wantLeft(t, n, from("192.0.2.1", "ip=203.0.113.9/32"), 99)
		wantLeft(t, n, from("192.0.2.1", "198.51.100.1"), 99)
		wantValue(t, "limits of the unlimited address", len(c.check(from("198.51.100.1", ""), true).Limits), 0)

		wantLeft(t, n, from("203.0.113.9", ""), 89)
		wantLeft(t, n, byWorker("203.0.113.9", 1), 88)
		wantLeft(t, n, byWorker("ip=203.0.113.9", 1), 87)
		wantLeft(t, n, from("2001:db8::1", ""), 99)
		wantLeft(t, n, byWorker("2001:DB8::2", 1), 98)
		wantListed(t, n, policy.UsageQuery{Key: "203.0.113.9"}, "ip=203.0.113.9/32:13?")
		wantListed(t, n, policy.UsageQuery{Key: "header:x-api-key=203.0.113.9"}, "header:x-api-key=203.0.113.9:1?")
	})
}

func TestStoredCountsOfBothSpellingsAreAddedOnce(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		old := restoreSeparateCounts(c, customerPlan, bothSpellings(t, "a", "b", "c", "d", "e", "idle"))
		nodes := c.Nodes()
		wantLeft(t, nodes[1], byWorker("a", 1), 92)
		wantLeft(t, nodes[2], byMiddleware("b", 1), 92)
		wantValue(t, "the rest in a peek", testkit.Value(nodes[0].PeekTarget(t.Context(), planKey("c"))).Decision.Remaining, 93)
		wantValue(t, "the rest in a batch", nodes[0].CheckAll(t.Context(), []policy.Request{byWorker("d", 1)})[0].Decision.Remaining, 92)

		c.Delay(time.Millisecond, time.Millisecond)
		var callers sync.WaitGroup
		for i := range 9 {
			callers.Go(func() { _, _ = nodes[i%3].Check(t.Context(), byWorker("e", 1)) })
		}
		callers.Wait()

		const rows = "a:8? b:8? c:7? d:8? e:16? idle:3? idle:4?"
		useAll := func(c *testcluster.Cluster) {
			t.Helper()
			for _, n := range c.Nodes() {
				for customer, used := range map[string]int64{"a": 8, "b": 8, "c": 7, "d": 8, "e": 16} {
					wantUsed(t, n, "plan", customer, used)
				}
			}
			wantListed(t, c.Nodes()[0], policy.UsageQuery{}, rows)
		}
		useAll(c.Cluster)
		crashAll(c.Cluster)
		useAll(c.Cluster)

		later := backUp(t, c.first())
		for _, file := range [][]byte{old, later, old} {
			restore(t, c.first(), file)
			wantListed(t, c.first(), policy.UsageQuery{}, rows)
			useAll(c.Cluster)
		}
		for _, files := range [][2][]byte{{old, later}, {later, old}} {
			empty := startSettled(t, 1, c.options)
			restore(t, empty.Nodes()[0], files[0])
			restore(t, empty.Nodes()[0], files[1])
			useAll(empty)
		}
	})
}

// The node dies at every stage of some customer's first check. No list may count a unit twice or lose one, even if
// the key is never used again.
func TestSpellingsAreAddedOnceIfTheNodeDies(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		var customers []string
		for i := range 100 {
			customers = append(customers, fmt.Sprint("c", i))
		}
		restoreSeparateCounts(c, customerPlan, bothSpellings(t, customers...))

		c.Delay(time.Millisecond, 0)
		dying := c.Node("n1")
		ctx, cancel := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		var answered atomic.Int64
		for i, customer := range customers {
			callers.Go(func() {
				time.Sleep(time.Duration(i) * 200 * time.Microsecond)
				if _, err := dying.Peek(ctx, "plan", customer); err == nil {
					answered.Add(1)
				}
			})
		}
		time.Sleep(17 * time.Millisecond)
		if n := answered.Load(); n == 0 || n == int64(len(customers)) {
			t.Fatalf("%d peeks were answered before the crash, want some", n)
		}
		c.Kill("n1")
		cancel()
		callers.Wait()
		time.Sleep(intentsDone)

		usage := func() (used, rows map[string]int64) {
			used, rows = make(map[string]int64), make(map[string]int64)
			for _, row := range testkit.Value(c.Node("n2").ListUsage(t.Context(), policy.UsageQuery{Policy: "plan"})).Rows {
				used[row.Key] += row.Used
				rows[row.Key]++
			}
			return used, rows
		}
		used, _ := usage()
		for _, customer := range customers {
			wantValue(t, "the listed usage of "+customer, used[customer], 7)
			wantUsed(t, c.Node("n3"), "plan", customer, 7)
		}
		_, rows := usage()
		for _, customer := range customers {
			wantValue(t, "the rows of "+customer, rows[customer], 1)
		}
	})
}

func TestAnOpenReceiptOfAnotherSpellingIsBilledAtItsActualCost(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		var receipt string
		restoreSeparateCounts(c, customerPlan, func(n *testcluster.Node) {
			bothSpellings(t, "acme")(n)
			r := byWorker("acme", 50)
			r.Receipt = true
			receipt = wantLeft(t, n, r, 47).Receipt
		})
		n := c.first()
		wantLeft(t, n, byWorker("acme", 1), 92)
		testkit.Value(n.Settle(t.Context(), receipt, 20))
		wantLeft(t, n, byWorker("acme", 1), 71)
		wantListed(t, n, policy.UsageQuery{}, "acme:29?")
	})
}

func TestAnOpenReceiptOfTheOnlySpellingKeepsItsEstimate(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		var receipt string
		restoreSeparateCounts(c, customerPlan, func(n *testcluster.Node) {
			r := byWorker("acme", 50)
			r.Receipt = true
			receipt = wantLeft(t, n, r, 50).Receipt
		})
		n := c.first()
		wantLeft(t, n, byMiddleware("acme", 1), 49)
		testkit.Value(n.Settle(t.Context(), receipt, 20))
		wantLeft(t, n, byMiddleware("acme", 1), 78)
		wantListed(t, n, policy.UsageQuery{}, "acme:22?")
	})
}

func TestMovedCountsDoNotMoveAgainAfterAnEditOfTheKey(t *testing.T) {
	runPlans(t, 1, customerPlan, func(t *testing.T, c *planCluster) {
		restoreSeparateCounts(c, customerPlan, bothSpellings(t, "acme"))
		n := c.first()
		wantLeft(t, n, byWorker("acme", 1), 92)

		edited := parsePolicies(t, strings.Replace(customerPlan, "attr:customer", "attr:tenant", 1))
		setPolicyMeaningIt(t, n, edited.Policies()[0])
		wantLeft(t, n, byWorker("acme", 1), 99)
	})
}

func TestAMovedPeriodKeepsItsEnd(t *testing.T) {
	plan := strings.Replace(customerPlan, "rate: 100/month", "rate: 100/10h, align: first", 1)
	runPlans(t, 1, plan, func(t *testing.T, c *planCluster) {
		restoreSeparateCounts(c, plan, func(n *testcluster.Node) { wantLeft(t, n, byWorker("acme", 5), 95) })
		time.Sleep(time.Hour)
		n := c.first()
		if d := wantLeft(t, n, byWorker("acme", 1), 94); d.ResetAfter.Round(time.Hour) != 9*time.Hour {
			t.Errorf("the period ends in %v, want 9h", d.ResetAfter)
		}
		wantListed(t, n, policy.UsageQuery{}, "acme:6?")
	})
}

func TestARepeatOfACallWithAnotherSpellingCountsOnce(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		check := byWorker("acme", 5)
		check.ID = "job-1"
		refund := policy.Adjustment{Target: planKey("acme"), Cost: -2, ID: "refund-1"}
		restoreSeparateCounts(c, customerPlan, func(n *testcluster.Node) {
			wantLeft(t, n, check, 95)
			testkit.Value(n.Adjust(t.Context(), refund))
		})
		n := c.first()
		wantLeft(t, n, byMiddleware("acme", 1), 96)
		wantValue(t, "the check is a repeat", c.check(check, true).Repeated, true)
		wantValue(t, "the adjustment is a repeat", testkit.Value(n.Adjust(t.Context(), refund)).Repeated, true)
		wantListed(t, n, policy.UsageQuery{}, "acme:4?")
	})
}

func TestAddedSpellingsSpendCredits(t *testing.T) {
	testkit.FullOnly(t)
	const policies = `
- name: plan
  key: [attr:customer]
  store_keys: true
  limits:
    - {name: month, algorithm: quota, rate: 5/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 100/lifetime}
`
	runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
		old := restoreSeparateCounts(c, policies, func(n *testcluster.Node) {
			spendQuota(t, n, "plan", "acme", 8)
			spendQuota(t, n, "plan", "attr:customer=acme", 4)
		})
		for i := range 2 {
			c.check(byWorker("acme", 1), true)
			wantListed(t, c.first(), policy.UsageQuery{LimitName: "month"}, "acme:5?")
			wantListed(t, c.first(), policy.UsageQuery{LimitName: "credits"}, fmt.Sprintf("acme:%d?", 8+i))
			restore(t, c.first(), old)
		}
	})
}

func TestOrdinaryCountsBansAndOverridesOfAnotherSpellingCarryOver(t *testing.T) {
	const policies = `
- name: plan
  key: [attr:customer]
  limits: [{algorithm: token_bucket, rate: 10/day}]
  cooldown: {for: 1h}
`
	runPlans(t, 3, withoutKey(policies), func(t *testing.T, c *planCluster) {
		n := c.first()
		bothSpellings(t, "acme")(n)
		spendQuota(t, n, "plan", "banned", 10)
		c.check(byWorker("banned", 1), false)
		setOverride(t, n, planKey("blocked"), policy.Override{Blocked: true}, 0)
		for _, n := range c.Nodes() {
			testkit.Must(t, n.SetPolicies(parsePolicies(t, policies)))
		}
		restore(t, n, backUp(t, n)) // which makes the nodes look for other spellings

		for i, n := range c.Nodes() {
			wantLeft(t, n, byMiddleware("acme", 1), int64(2-i))
		}
		wantValue(t, "the ban holds", c.check(byMiddleware("banned", 1), false).Cooling, true)
		c.check(byMiddleware("blocked", 1), false)
		wantValue(t, "the override is removed", testkit.Value(n.RemoveTargetOverride(planKey("attr:customer=blocked"))), true)
		c.check(byWorker("blocked", 1), true)
	})
}

// forwardCounter counts the calls that nodes send to others.
type forwardCounter struct {
	observer
	calls atomic.Int64
}

func (f *forwardCounter) Forward(string) { f.calls.Add(1) }

func TestACheckMakesNoCallForOtherSpellingsInTheSteadyState(t *testing.T) {
	var forwarded forwardCounter
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		const customers = 20
		callsOfARound := func() int64 {
			before := forwarded.calls.Load()
			for i := range customers {
				c.check(byWorker(fmt.Sprint("c", i), 1), true)
			}
			return forwarded.calls.Load() - before
		}
		usual := callsOfARound()
		if usual == 0 || usual > customers {
			t.Fatalf("a new cluster makes %d calls for %d checks", usual, customers)
		}

		restore(t, c.first(), backUp(t, c.first()))
		if first := callsOfARound(); first <= usual {
			t.Fatalf("the first checks after a restore make %d calls, want more than %d", first, usual)
		}
		wantValue(t, "the calls of further checks", callsOfARound(), usual)
	}, func(o *testcluster.Options) { o.Observer = func(string) murmurate.Observer { return &forwarded } })
}
