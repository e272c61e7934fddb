package integration

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// intentsDone exceeds a failover and the wait of the owners for a request's node.
const intentsDone = 10 * time.Second

// runBudgets starts three nodes with a quota for each failure mode, which all apply to bothRules. They
// are named a, b and so on, and are charged in the reverse order. The first allows 1,000 units.
func runBudgets(t *testing.T, modes []policy.Unreachable, test func(*testing.T, *testcluster.Cluster)) {
	var rules []policy.Policy
	for i, mode := range modes {
		budget := monthly.Limits[0]
		budget.Count = int64(i+1) * 1000
		rule := named(string(rune('a'+i)), budget)
		rule.OnUnreachable = mode
		rules = append(rules, rule)
	}
	t.Run(fmt.Sprintf("%v", modes), func(t *testing.T) { runRules(t, rules, test) })
}

// budgetsUsed returns a user's usage of the first count budgets.
func budgetsUsed(t *testing.T, n *testcluster.Node, user, count int) (used []int64) {
	t.Helper()
	for i := range count {
		d, err := n.Check(t.Context(), policy.Request{Policy: string(rune('a' + i)), Key: ruleKey(user), Peek: true})
		testkit.Must(t, err)
		used = append(used, d.Limit-d.Remaining+d.Excess)
	}
	return used
}

// purchaseOutcome is what the caller of a check for 100 and its settlement at 30 has seen.
type purchaseOutcome struct {
	check   policy.Decision
	settled bool
}

// purchaseAmid starts a purchase without an ID for each user, so that the fault finds some at every stage.
func purchaseAmid(t *testing.T, c *testcluster.Cluster, fault func()) []purchaseOutcome {
	c.Delay(time.Millisecond, 0)
	n := c.Node("n1")
	outcomes := make([]purchaseOutcome, 150)
	faultAt := time.Now().Add(15 * time.Millisecond)
	var running sync.WaitGroup
	for user := range outcomes {
		running.Go(func() {
			time.Sleep(time.Duration(user) * 100 * time.Microsecond)
			r := bothRules(user)
			r.Cost = 100
			r.Receipt = true
			d, _ := n.Check(t.Context(), r)
			outcomes[user].check = d
			if d.Allowed {
				_, err := n.Settle(t.Context(), d.Receipt, 30)
				outcomes[user].settled = err == nil && time.Now().Before(faultAt)
			}
		})
	}
	synctest.Sleep(time.Until(faultAt))
	fault()
	running.Wait()
	return outcomes
}

func TestRequestCountsWholeWhenItsNodeIsLost(t *testing.T) {
	t.Parallel()
	combinations := [][]policy.Unreachable{
		{policy.Local, policy.Local}, {policy.Share, policy.Allow}, {policy.Local, policy.Share, policy.Local},
	}
	for _, modes := range testkit.Pick(t, combinations[2:], combinations) {
		runBudgets(t, modes, func(t *testing.T, c *testcluster.Cluster) {
			outcomes := purchaseAmid(t, c, func() { c.PowerOff("n1") })
			time.Sleep(intentsDone)
			seen := make(map[int64]int)
			for user, outcome := range outcomes {
				used := budgetsUsed(t, c.Node("n2"), user, len(modes))
				seen[used[0]]++
				if slices.Min(used) != slices.Max(used) || (outcome.settled && used[0] != 30) {
					t.Errorf("user %d has used %d; settled: %t", user, used, outcome.settled)
				}
			}
			if len(seen) != 3 || seen[0] == 0 || seen[30] == 0 || seen[100] == 0 {
				t.Errorf("the numbers of users by usage are %v, want some each at 0, 30 and 100", seen)
			}
		})
	}
}

// The owners complete the requests while their node, which is cut off, decides them by the failure modes.
func TestIntentAgreesWithTheFailureModes(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, modes := range [][]policy.Unreachable{
		{policy.Share, policy.Local}, {policy.Local, policy.Share}, {policy.Share, policy.Share, policy.Share}, {policy.Allow, policy.Local},
	} {
		runBudgets(t, modes, func(t *testing.T, c *testcluster.Cluster) {
			outcomes := purchaseAmid(t, c, func() { c.Cut([]string{"n1"}, []string{"n2", "n3"}) })
			time.Sleep(intentsDone)
			wantNoOwner(t, c.Node("n1"), "a", "unused")
			c.Heal()
			c.Await(time.Minute, "the nodes to meet", func() bool { return c.Agree() && c.Connected() })
			time.Sleep(intentsDone)
			for user, outcome := range outcomes {
				want := make([]int64, len(modes))
				if outcome.check.Allowed {
					settled(t, c.Node("n2").Node, outcome.check.Receipt, 30)
				}
				for _, l := range outcome.check.Limits {
					if outcome.check.Allowed && l.Source != limiter.SourceFailOpen {
						want[l.Limit/1000-1] = 30
					}
				}
				if used := budgetsUsed(t, c.Node("n2"), user, len(modes)); !slices.Equal(used, want) {
					t.Errorf("user %d has used %d, want %d", user, used, want)
				}
			}
		})
	}
}

func TestOwnersCompleteASettlement(t *testing.T) {
	runTwoBudgets(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		user := usersAt(c, 1, "n2", "n3")[0]
		r := bothRules(user)
		r.Cost = 100
		receipt := estimated(t, n.Node, r)

		c.CutOneWay([]string{"n1"}, []string{"n3"})
		var settling sync.WaitGroup
		settling.Go(func() { _, _ = n.Settle(t.Context(), receipt, 30) })
		time.Sleep(10 * time.Millisecond)
		c.PowerOff("n1")
		wantUsed(t, c.Node("n2"), "b", ruleKey(user), 100)
		settling.Wait()

		time.Sleep(intentsDone)
		wantUsed(t, c.Node("n2"), "a", ruleKey(user), 30)
		wantUsed(t, c.Node("n2"), "b", ruleKey(user), 30)
	})
}
