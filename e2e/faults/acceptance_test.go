package faults

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The TestAcceptance tests repeat on real processes those tests of
// testcluster/acceptance that involve signals, disks or CPU.

const (
	trialLimit    = 100
	trialPolicies = `policies:
  - name: daily
    limits: [{algorithm: fixed_window, rate: 100/24h, align: first}]
  - name: hourly
    limits: [{algorithm: fixed_window, rate: 100/1h}]
  - name: login
    limits: [{algorithm: sliding_log, rate: 5/min}]
`
	trialQuota = `  - name: quota
    limits: [{algorithm: quota, rate: 100/year}]
`
	// healsWithin is how long limits may stay reduced after processes die.
	healsWithin = 15 * time.Second
)

// trial is one acceptance test's cluster.
type trial struct {
	*harness.Cluster
	names, keysMade int
}

// runTrial runs test with the nodes n1 to nN. Afterwards those that run must serve.
func runTrial(t *testing.T, o harness.ClusterOptions, test func(c *trial)) {
	t.Helper()
	c := newTrial(t, o)
	test(c)
	c.requireServes("daily")
}

// newTrial starts a cluster. Its configuration is trialPolicies by default.
func newTrial(t *testing.T, o harness.ClusterOptions) *trial {
	t.Helper()
	policies := trialPolicies
	if o.Disks {
		policies += trialQuota
	}
	o.Config = cmp.Or(o.Config, policies)
	c := &trial{Cluster: harness.StartCluster(t, o), names: o.Size}
	if o.Size > 1 {
		time.Sleep(2 * time.Second)
	}
	return c
}

// require logs a measurement, and fails the test unless it meets its requirement.
func (c *trial) require(met bool, format string, args ...any) {
	c.T.Helper()
	if met {
		c.T.Logf("met: "+format, args...)
	} else {
		c.T.Errorf("NOT MET: "+format, args...)
	}
}

func (c *trial) freshName() string {
	c.names++
	return fmt.Sprint("n", c.names)
}

// freshKeys returns n keys that have never been used.
func (c *trial) freshKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		c.keysMade++
		keys[i] = fmt.Sprint("user-", c.keysMade)
	}
	return keys
}

// take makes one check. An answer of any status counts; no answer is an error
// of the test.
func (c *trial) take(n *harness.Node, policy, key string, cost int) harness.Answer {
	a, err := harness.Check(n.HTTP, fmt.Sprintf(`{"policy":%q,"key":%q,"cost":%d}`, policy, key, cost))
	if a.Status == 0 || a.Status == 400 || a.Status == 404 {
		c.T.Errorf("%s: %v", n.Name, err)
	}
	return a
}

// verdicts counts answers.
type verdicts struct {
	calls, admitted, denied, unavailable int
	shared                               int // the answers that came from a share
}

func (v *verdicts) count(a harness.Answer) {
	v.calls++
	if a.Source == "share" {
		v.shared++
	}
	switch {
	case a.Allowed:
		v.admitted++
	case a.Status >= 500 || a.Source == "fail_closed":
		v.unavailable++
	default:
		v.denied++
	}
}

func (v *verdicts) add(w verdicts) {
	*v = verdicts{v.calls + w.calls, v.admitted + w.admitted, v.denied + w.denied, v.unavailable + w.unavailable, v.shared + w.shared}
}

// ask checks each key once through the nodes in turn: evenly spread over the
// given time, or one after the other if that is 0.
func (c *trial) ask(via []*harness.Node, policy string, keys []string, cost int, over time.Duration) (v verdicts) {
	var mu sync.Mutex
	load := harness.Load{Calls: len(keys), Callers: 1}
	if over > 0 {
		load = harness.Load{Calls: len(keys), Interval: over / time.Duration(len(keys))}
	}
	load.Run(func(i int) {
		a := c.take(via[i%len(via)], policy, keys[i], cost)
		mu.Lock()
		defer mu.Unlock()
		v.count(a)
	})
	return v
}

// spend returns n new keys that have each used cost, a second ago. The cost
// must be over half the limit, so that a check that missed its deadline can be
// repeated without being charged twice.
func (c *trial) spend(policy string, n, cost int) []string {
	c.T.Helper()
	keys := c.freshKeys(n)
	for i, key := range keys {
		testkit.Eventually(c.T, "a key to be spent", func() bool {
			a := c.take(c.Nodes[i%len(c.Nodes)], policy, key, cost)
			return a.Exact() && a.Remaining == int64(trialLimit-cost)
		})
	}
	time.Sleep(time.Second)
	return keys
}

// logins lets new users log in, 50 a second, through all running nodes.
func (c *trial) logins(over time.Duration) verdicts {
	return c.ask(c.Nodes, "login", c.freshKeys(int(50*over.Seconds())), 1, over)
}

// requireWhole requires that new keys get exactly their limit.
func (c *trial) requireWhole(when string) {
	c.T.Helper()
	var admitted []int
	for _, key := range c.freshKeys(12) {
		count := 0
		for i, denials := 0, 0; denials < len(c.Nodes) && count < 4*trialLimit; i++ {
			denials++
			if c.take(c.Nodes[i%len(c.Nodes)], "daily", key, 1).Allowed {
				count++
				denials = 0
			}
		}
		admitted = append(admitted, count)
	}
	least := slices.Min(admitted)
	most := slices.Max(admitted)
	c.require(least == trialLimit && most == trialLimit, "%s, fresh keys get %d to %d of %d, want all", when, least, most, trialLimit)
}

// requireSpent requires that keys that have used their limit are denied.
func (c *trial) requireSpent(policy string, keys []string) {
	c.T.Helper()
	v := c.ask(c.Nodes, policy, keys, 1, 0)
	c.require(v.admitted == 0, "%d of %d spent keys were admitted again, want 0", v.admitted, v.calls)
}

// requireFirstCalls requires that every new user was admitted.
func (c *trial) requireFirstCalls(v verdicts, when string) {
	c.T.Helper()
	denied := v.calls - v.admitted
	c.require(denied == 0, "%s, %d of %d first calls were denied (%.1f%%), want 0", when, denied, v.calls, percent(denied, v.calls))
}

// requireShares requires that a fault made shares decide at least so many calls.
func (c *trial) requireShares(v verdicts, least int) {
	c.T.Helper()
	c.require(v.shared >= least, "shares decided %d of %d calls, want at least %d", v.shared, v.calls, least)
}

// requireServes waits until owners or their standbys would admit new keys through every running node.
func (c *trial) requireServes(policy string) {
	c.T.Helper()
	for _, n := range c.Nodes {
		for range 10 {
			key := c.freshKeys(1)[0]
			n.Eventually("serve "+key, func() bool {
				a, _ := harness.Check(n.HTTP, fmt.Sprintf(`{"policy":%q,"key":%q,"peek":true}`, policy, key))
				return a.Allowed && (a.Exact() || a.Source == "standby")
			})
		}
	}
}

func percent(part, all int) float64 { return 100 * float64(part) / float64(all) }
