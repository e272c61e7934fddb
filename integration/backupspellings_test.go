package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// These tests restore backups from before and after a cluster has moved a key's counts to one spelling.

// orders returns every order of some letters.
func orders(letters string) (all []string) {
	if letters == "" {
		return []string{""}
	}
	for i := range letters {
		for _, rest := range orders(letters[:i] + letters[i+1:]) {
			all = append(all, letters[i:i+1]+rest)
		}
	}
	return all
}

// A new cluster gets these steps in every order:
//
//	e  restore an early backup, which has 3 units under one spelling, and 4 under the other
//	m  restore one with 2 more under the first
//	l  restore a late backup, from after the move, with 1 more
//	u  use 1 unit under each spelling
func TestEveryOrderOfRestoresAndAMoveCountsEachCallOnce(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const month = `
- name: plan
  key: [attr:customer]
  store_keys: true
  limits:
    - {name: month, algorithm: quota, rate: 100/month}
`
	const credits = `
- name: plan
  key: [attr:customer]
  store_keys: true
  limits:
    - {name: month, algorithm: quota, rate: 5/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 95/lifetime}
`
	for name, s := range map[string]struct {
		policies string
		orders   []string
		// estimate is that of a receipt which is open under the first spelling from m on, and so does not move.
		estimate int64
	}{
		"one limit":    {policies: month, orders: orders("emlu")},
		"credits":      {policies: credits, orders: orders("elu")},
		"open receipt": {policies: month, orders: append(orders("elu"), "elmu", "eulm", "mulu"), estimate: 20},
		// r resets the policy.
		"reset": {policies: month, orders: []string{"reul", "relu"}},
	} {
		t.Run(name, func(t *testing.T) {
			runPlans(t, 1, s.policies, func(t *testing.T, c *planCluster) {
				files, has := backUpAroundAMove(c, s.policies, s.estimate)
				for _, order := range s.orders {
					n := loseAllNodes(t, c.Cluster, 1)
					var restored, used int64
					// All is repeated, which must add only the further use.
					for i, step := range order + strings.TrimPrefix(order, "r") {
						switch step {
						case 'r':
							testkit.Must(t, n.ResetPolicy("plan"))
						case 'u':
							testkit.Value(n.Check(t.Context(), byWorker("acme", 1)))
							testkit.Value(n.Check(t.Context(), byMiddleware("acme", 1)))
							used += 2
						default:
							restore(t, n, files[step])
							restored = max(restored, has[step])
						}
						time.Sleep(10 * time.Millisecond)
						if got := listedSum(t, n); got != restored+used {
							t.Errorf("%s: %d units are listed after step %d, want %d", order, got, i+1, restored+used)
							break
						}
					}

					// The estimate counts under the other spelling until it is settled.
					left := 100 - (restored + used - s.estimate)
					for _, cost := range []int64{left, 1} {
						if d := testkit.Value(n.Check(t.Context(), byWorker("acme", cost))); d.Allowed != (cost == left) {
							t.Errorf("%s: %d units should be left, but a check of %d is allowed: %t", order, left, cost, d.Allowed)
						}
					}
				}
			})
		})
	}
}

// backUpAroundAMove returns the backups e, m and l, and the usage that each has.
func backUpAroundAMove(c *planCluster, policies string, estimate int64) (files map[rune][]byte, has map[rune]int64) {
	t, n := c.t, c.first()
	asWritten := startSettled(t, 1, testcluster.Options{Disks: true, Policies: parsePolicies(t, withoutKey(policies)).Policies()})
	earlier := asWritten.Nodes()[0]
	bothSpellings(t, "acme")(earlier)
	files = map[rune][]byte{'e': backUp(t, earlier)}
	spendQuota(t, earlier, "plan", "acme", 2)
	if estimate > 0 {
		r := byWorker("acme", estimate)
		r.Receipt = true
		testkit.Value(earlier.Check(t.Context(), r))
	}
	files['m'] = backUp(t, earlier)
	asWritten.Kill(earlier.Name())

	restore(t, n, files['m'])
	time.Sleep(time.Second)
	c.check(byWorker("acme", 1), true)
	files['l'] = backUp(t, n)
	return files, map[rune]int64{'e': 7, 'm': 9 + estimate, 'l': 10 + estimate}
}

func listedSum(t *testing.T, n *testcluster.Node) int64 {
	t.Helper()
	sum, _ := listAll(t, n, policy.UsageQuery{Period: policy.AllPeriods, PageSize: 100})
	return sum
}

func TestBackupFromAfterAMoveIsRestoredDaysAfterItsPeriod(t *testing.T) {
	t.Parallel()
	const policies = `
- name: plan
  key: [attr:customer]
  store_keys: true
  limits: [{name: day, algorithm: quota, rate: 100/day, soft: true}]
`
	for name, used := range map[string]int64{"used": 1, "idle": 0} {
		t.Run(name, func(t *testing.T) {
			runPlans(t, 1, policies, func(t *testing.T, c *planCluster) {
				files, _ := backUpAroundAMove(c, policies, 0)
				dir, plan := t.TempDir(), c.options.Policies[0]
				n := restartAt(c.Cluster, dir, "2000-01-01 12:00:00", plan)
				restore(t, n, files['e'])
				if used > 0 {
					spendQuota(t, n, "plan", "acme", used)
				}
				n = restartAt(c.Cluster, dir, "2000-01-05 12:00:00", plan)
				time.Sleep(2 * time.Minute) // for several sweeps
				for _, step := range "lme" {
					restore(t, n, files[step])
					wantTotal(t, n, 10+used)
				}
			})
		})
	}
}

// The node that joins brings the source's count from before the move, which is the higher one.
func TestMovedCountsAreNotMovedAgainAfterAMergeWithARestoredNode(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 1, customerPlan, func(t *testing.T, c *planCluster) {
		moved := c.first()
		file := restoreSeparateCounts(c, customerPlan, bothSpellings(t, "acme"))
		wantLeft(t, moved, byWorker("acme", 1), 92)

		dir := t.TempDir()
		alone := c.Start("late", testcluster.NodeOptions{DataDir: dir, Join: []string{}})
		time.Sleep(10 * time.Second)
		restore(t, alone, file)
		wantTotal(t, alone, 7)
		c.Stop("late")

		joined := c.Start("late", testcluster.NodeOptions{DataDir: dir, Join: []string{moved.Name()}})
		c.Await(time.Minute, "the merge", func() bool { return c.Agree() && c.Connected() })
		time.Sleep(time.Minute)
		wantLeft(t, joined, byWorker("acme", 1), 91)
		wantTotal(t, moved, 9)
	})
}
