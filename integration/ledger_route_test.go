package integration

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// runTwoRules starts three nodes with the policies a and b, which both apply to bothRules.
func runTwoRules(t *testing.T, a, b limiter.Limit, test func(*testing.T, *testcluster.Cluster)) {
	runRules(t, []policy.Policy{named("a", a), named("b", b)}, test)
}

func runRules(t *testing.T, rules []policy.Policy, test func(*testing.T, *testcluster.Cluster)) {
	t.Parallel()
	for i := range rules {
		rules[i].Match = policy.Match{Path: "/both"}
		rules[i].Key = []string{"header:X-User"}
	}
	testcluster.RunWith(t, 3, testcluster.Options{Disks: true, Policies: rules}, func(t *testing.T, c *testcluster.Cluster) {
		time.Sleep(time.Second)
		test(t, c)
	})
}

func runTwoBudgets(t *testing.T, test func(*testing.T, *testcluster.Cluster)) {
	budget := monthly.Limits[0]
	budget.Count = 1_000_000
	runTwoRules(t, budget, budget, test)
}

func bothRules(user int) policy.Request {
	return policy.Request{Attributes: visitor{path: "/both", user: fmt.Sprint(user)}}
}

func ruleKey(user int) string { return fmt.Sprint("header:x-user=", user) }

// usersAt returns n users whose counters of the policies a and b have the given owners.
func usersAt(c *testcluster.Cluster, n int, ofA, ofB string) (users []int) {
	for user := 0; len(users) < n; user++ {
		_, a := ownerOf(c.Node("n1").Node, "a", ruleKey(user))
		_, b := ownerOf(c.Node("n1").Node, "b", ruleKey(user))
		if a == ofA && b == ofB {
			users = append(users, user)
		}
	}
	return users
}

// Calls without an ID start at short intervals, so the fault finds one at every stage. Half of them
// have two budgets.
func TestOwnerDiesAmidDurableCalls(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*testcluster.Cluster, string){
		"killed":      (*testcluster.Cluster).Kill,
		"powered off": (*testcluster.Cluster).PowerOff,
		"stalled":     func(c *testcluster.Cluster, name string) { c.Stall(name, 2*time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			if name != "powered off" {
				testkit.FullOnly(t)
			}
			runTwoBudgets(t, func(t *testing.T, c *testcluster.Cluster) {
				defer recovery.Require(t, c)
				c.Delay(time.Millisecond, 0)
				n := c.Node("n1")
				var timer callTimer
				var failed atomic.Int64
				var running sync.WaitGroup
				for user := range 160 {
					running.Go(func() {
						time.Sleep(time.Duration(user) * 100 * time.Microsecond)
						defer timer.record(time.Now())
						if checkAndRefund(t, n, user) != nil {
							failed.Add(1)
						}
					})
				}
				synctest.Sleep(15 * time.Millisecond)
				fault(c, "n2")
				running.Wait()
				timer.wantDelay(t, 100*time.Millisecond)
				t.Logf("%d calls failed", failed.Load())
				if name == "killed" && failed.Load() > 0 {
					t.Error("calls did not wait for the takeover")
				}
			})
		})
	}
}

// checkAndRefund charges 100 and settles at 30. After the failover it compares the counts with the
// answers. It returns the first error.
func checkAndRefund(t *testing.T, n *testcluster.Node, user int) error {
	r := bothRules(user)
	budgets := []string{"a", "b"}
	if user%2 == 0 {
		r = policy.Request{Policy: "a", Key: ruleKey(user)}
		budgets = budgets[:1]
	}
	r.Cost = 100
	r.Receipt = true
	d, err := n.Check(t.Context(), r)
	var want int64
	if d.Allowed {
		want = 30
		var settlement policy.Decision
		settlement, err = n.Settle(t.Context(), d.Receipt, want)
		if settlement.Repeated {
			t.Errorf("the first settlement of user %d is reported as a repeat", user)
		}
	}
	time.Sleep(8 * time.Second)
	if d.Allowed && err != nil {
		if _, err := n.Settle(t.Context(), d.Receipt, want); err != nil {
			t.Error(err)
		}
	}
	for _, name := range budgets {
		wantUsed(t, n, name, ruleKey(user), want)
	}
	return err
}

func TestAcknowledgedRefundOutlivesItsOwner(t *testing.T) {
	runTwoBudgets(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		users := usersAt(c, 20, "n2", "n2")
		var receipts []string
		for _, user := range users {
			receipts = append(receipts, estimated(t, n.Node, policy.Request{Policy: "a", Key: ruleKey(user), Cost: 100}))
		}
		c.CutOneWay([]string{"n2"}, []string{"n3"}) // n3 is the standby of about half the keys
		errs := make([]error, len(users))
		var running sync.WaitGroup
		for i := range users {
			running.Go(func() { _, errs[i] = n.Settle(t.Context(), receipts[i], 30) })
		}
		time.Sleep(100 * time.Millisecond)
		c.Kill("n2")
		running.Wait()
		time.Sleep(5 * time.Second)
		for i, user := range users {
			testkit.Must(t, errs[i])
			wantUsed(t, n, "a", ruleKey(user), 30)
		}
	})
}

// stallingContext stops its request for two seconds, when it is first consulted after a given time.
type stallingContext struct {
	context.Context
	after   time.Time
	stalled atomic.Bool
}

func (c *stallingContext) Err() error {
	if time.Now().After(c.after) && !c.stalled.Swap(true) {
		time.Sleep(2 * time.Second)
	}
	return c.Context.Err()
}

func TestHoldLapsesAtAnotherNode(t *testing.T) {
	t.Parallel()
	t.Run("with overtime", func(t *testing.T) { outlastHolds(t, policy.Local) })
	t.Run("without overtime", func(t *testing.T) { outlastHolds(t, policy.Share) })
}

func outlastHolds(t *testing.T, mode policy.Unreachable) {
	runTwoRules(t, hourly(100), hourly(1000), func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(time.Millisecond, 0)
		user := usersAt(c, 1, "n2", "n3")[0]
		var admitted atomic.Int64
		check := func(ctx context.Context, node string) {
			request := bothRules(user)
			request.OnUnreachable = &mode
			request.ID = rand.Text() // a check with an ID uses holds even far from its limits
			if d, _ := c.Node(node).Check(ctx, request); d.Allowed {
				admitted.Add(1)
			}
		}
		var stalled sync.WaitGroup
		for range 20 {
			stalled.Go(func() { check(&stallingContext{Context: t.Context(), after: time.Now()}, "n1") })
		}
		time.Sleep(100 * time.Millisecond)
		wantUsed(t, c.Node("n2"), "a", ruleKey(user), 20)
		time.Sleep(time.Second)
		wantUsed(t, c.Node("n2"), "a", ruleKey(user), 0)
		for range 100 {
			check(t.Context(), "n2")
		}
		stalled.Wait()
		if got := admitted.Load(); got != 100 {
			t.Errorf("%d of 100 were admitted", got)
		}
		time.Sleep(3 * time.Second)
		wantUsed(t, c.Node("n2"), "b", ruleKey(user), 100)
	})
}

func TestLateSettlementStaysInItsPeriod(t *testing.T) {
	const period = 4 * time.Second
	window := limiter.Limit{Algorithm: limiter.FixedWindow, Count: 1000, Period: period, Durable: true}
	runTwoRules(t, window, window, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		key := ruleKey(usersAt(c, 1, "n2", "n2")[0])
		open := func() (receipts []string) {
			for _, r := range []policy.Request{{Cost: 5}, {Cost: 50}, {Peek: true}, {Peek: true, Cost: 5}} {
				r.Policy = "a"
				r.Key = key
				receipts = append(receipts, estimated(t, n.Node, r))
			}
			return receipts
		}
		nextPeriod := func() { time.Sleep(time.Until(time.Now().Truncate(period).Add(period))) }
		reset := func() {
			time.Sleep(1500 * time.Microsecond) // the next checks share the reset's millisecond
			_, err := resetByName(t.Context(), n, "a", key)
			testkit.Must(t, err)
		}
		for _, end := range []func(){nextPeriod, reset} {
			earlier := open()
			end()
			for _, receipt := range append(open(), earlier...) {
				settled(t, c.Node("n3").Node, receipt, 20)
			}
			wantUsed(t, n, "a", key, 4*20)
		}
		if d, _ := n.Check(t.Context(), policy.Request{Policy: "a", Key: key, Peek: true, Receipt: true, Cost: 950}); d.Allowed {
			t.Error("a peek with a receipt was admitted although its cost does not fit")
		}
	})
}

func TestErrorSaysWhetherApplied(t *testing.T) {
	runTwoBudgets(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		users := usersAt(c, 4, "n2", "n2")
		withID := policy.Request{Policy: "a", Key: ruleKey(users[3]), ID: "call", Receipt: true}
		receipt := estimated(t, n, policy.Request{Policy: "a", Key: ruleKey(users[1]), Cost: 100})
		c.CutOneWay([]string{"n2", "n3"}, []string{"n1"}) // the first calls arrive, but no answers
		for _, inDoubt := range []bool{true, false} {
			var running sync.WaitGroup
			for advice, call := range map[string]func() (policy.Decision, error){
				"with the same id":      func() (policy.Decision, error) { return n.Check(t.Context(), withID) },
				"give checks an id":     func() (policy.Decision, error) { return n.Allow(t.Context(), "a", ruleKey(users[0])) },
				"with the same receipt": func() (policy.Decision, error) { return n.Settle(t.Context(), receipt, 30) },
				"repeat the reset":      func() (policy.Decision, error) { return resetAtOnce(t.Context(), n, "a", ruleKey(users[2])) },
			} {
				running.Go(func() {
					_, err := call()
					if inDoubt && !strings.Contains(fmt.Sprint(err), advice) {
						t.Errorf("got %v, want the advice %q", err, advice)
					}
					saysNot := strings.Contains(fmt.Sprint(err), "changed no durable count")
					if errors.Is(err, policy.ErrMaybeApplied) != inDoubt || saysNot == inDoubt {
						t.Errorf("got %v, want an error whose doubt is %v", err, inDoubt)
					}
				})
			}
			running.Wait()
			time.Sleep(3 * time.Second)
		}
		wantUsed(t, c.Node("n2"), "a", ruleKey(users[0]), 1)
		c.Heal()
		c.Await(time.Minute, "the nodes to meet", func() bool { return c.Agree() && c.Connected() })
		time.Sleep(3 * time.Second)
		wantUsed(t, c.Node("n2"), "a", ruleKey(users[0]), 0) // the refused check is voided
	})
}
