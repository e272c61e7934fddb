package faults

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// These are the policies of package acceptance. The quota lasts a year, so that a run seldom meets its end.
const (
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
)

const healsWithin = acceptance.HealsWithin

// trial is one test's cluster.
type trial struct {
	*harness.Cluster
	*acceptance.Trial
	names       int
	clockOffset time.Duration // of the node acceptance.Skewed
}

// runTrial runs test with the nodes n1 to nN. Afterwards those that run must serve.
func runTrial(t *testing.T, o harness.ClusterOptions, test func(c *trial)) {
	t.Helper()
	c := newTrial(t, o)
	test(c)
	c.requireServes("daily")
}

// newTrial starts a cluster. Its configuration is trialConfig by default.
func newTrial(t *testing.T, o harness.ClusterOptions) *trial {
	t.Helper()
	o.Config = cmp.Or(o.Config, trialConfig(o.Disks))
	c := trialOn(harness.StartCluster(t, o))
	if o.Size > 1 {
		time.Sleep(2 * time.Second)
	}
	return c
}

func trialConfig(disks bool) string {
	if disks {
		return trialPolicies + trialQuota
	}
	return trialPolicies
}

// trialOn returns a trial on a cluster that has just started.
func trialOn(started *harness.Cluster) *trial {
	c := &trial{Cluster: started, names: len(started.Nodes)}
	c.Trial = acceptance.NewTrial(c.T, processCluster{started, c}, acceptance.RealProcesses)
	return c
}

func (c *trial) freshName() string {
	c.names++
	return fmt.Sprint("n", c.names)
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

// requireServes waits until owners or their standbys would admit new keys through every running node.
func (c *trial) requireServes(policy string) {
	c.T.Helper()
	for _, n := range c.Nodes {
		for range 10 {
			key := c.FreshKeys(1)[0]
			n.Eventually("serve "+key, func() bool {
				a, _ := harness.Check(n.HTTP, fmt.Sprintf(`{"policy":%q,"key":%q,"peek":true}`, policy, key))
				return a.Allowed && (a.Exact() || a.Source == "standby")
			})
		}
	}
}
