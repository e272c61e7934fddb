package faults

import (
	"os/exec"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// trialUsed is what keys have used before the fault.
const trialUsed = 60

// requireCounts requires that keys that have used trialUsed are served, but
// not beyond their limit.
func (c *trial) requireCounts(policy string, keys []string, when string) {
	c.T.Helper()
	over := c.ask(c.Nodes, policy, keys, trialLimit-trialUsed+1, 0)
	c.require(over.admitted == 0, "%s, %d of %d keys were admitted beyond their limit, want 0", when, over.admitted, over.calls)
	rest := c.ask(c.Nodes, policy, keys, trialLimit-trialUsed, 0)
	failed := max(over.unavailable, rest.unavailable)
	c.require(failed == 0, "%s, %d of %d keys got 503 (%.0f%%), want 0", when, failed, rest.calls, percent(failed, rest.calls))
	lost := max(rest.denied-over.admitted, 0)
	c.require(lost == 0, "%s, %d keys were denied what they had left, want 0", when, lost)
}

// evict runs the operator's command against the first running node.
func (c *trial) evict(args ...string) {
	c.T.Helper()
	args = append([]string{"members", "evict", "--server", "http://" + c.Nodes[0].HTTP}, args...)
	if out, err := exec.Command(harness.Program(c.T), args...).CombinedOutput(); err != nil {
		c.T.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func TestAcceptanceQuotaOneOfThreeDead(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 3, Disks: true}, func(c *trial) {
		keys := c.spend("quota", 300, trialUsed)
		c.Kill(c.Nodes[2])
		time.Sleep(2 * time.Second)
		c.requireCounts("quota", keys, "2 s after the kill")
	})
}

// Of two nodes, the one with the first name holds the tie-break.
func TestAcceptanceQuotaOneOfTwoDead(t *testing.T) {
	harness.Long(t)
	t.Run("survivor_has_tie_break", func(t *testing.T) {
		runTrial(t, harness.ClusterOptions{Size: 2, Disks: true}, func(c *trial) {
			keys := c.spend("quota", 300, trialUsed)
			c.Kill(c.Nodes[1])
			time.Sleep(healsWithin)
			c.requireCounts("quota", keys, "15 s after the kill")
		})
	})
	t.Run("forced_eviction", func(t *testing.T) {
		runTrial(t, harness.ClusterOptions{Size: 2, Disks: true}, func(c *trial) {
			keys := c.spend("quota", 300, trialUsed)
			c.Kill(c.Nodes[0])
			time.Sleep(healsWithin)
			c.evict("n1", "--force")
			time.Sleep(2 * time.Second)
			c.requireCounts("quota", keys, "2 s after the eviction")
		})
	})
}

// A node's quotas are recovered from replicas. They must be on disk again when
// the whole cluster restarts later.
func TestAcceptanceRecoveredQuotasSurviveRestart(t *testing.T) {
	harness.Long(t)
	for name, replace := range map[string]func(c *trial){
		"disk_replaced": func(c *trial) {
			c.LoseDisk("n3")
			c.Start("n3")
		},
		"node_evicted": func(c *trial) { c.evict("n3") },
	} {
		t.Run(name, func(t *testing.T) {
			runTrial(t, harness.ClusterOptions{Size: 3, Disks: true}, func(c *trial) {
				keys := c.spend("quota", 300, trialUsed)
				c.Kill(c.Nodes[2])
				time.Sleep(healsWithin)
				replace(c)
				time.Sleep(healsWithin)
				old := c.Nodes
				c.Kill(old...)
				for _, n := range old {
					c.Launch(n.Name)
				}
				time.Sleep(healsWithin)
				c.requireCounts("quota", keys, "after the restart")
			})
		})
	}
}

// All nodes come back on their old disks under new names, as containers do
// whose name is their host name.
func TestAcceptanceOldDisksUnderNewNames(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 3, Disks: true}, func(c *trial) {
		keys := c.spend("quota", 300, trialUsed)
		old := c.Nodes
		c.Kill(old...)
		began := time.Now()
		for _, n := range old {
			name := c.freshName()
			c.Rename(n.Name, name)
			c.Launch(name)
		}
		time.Sleep(healsWithin - time.Since(began))
		c.requireCounts("quota", keys, "15 s after the restart")
	})
}

func TestAcceptanceLoneNodeKeepsCounters(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	runTrial(t, harness.ClusterOptions{Size: 1, Disks: true}, func(c *trial) {
		keys := c.spend("daily", 300, trialUsed)
		c.Stop(c.Nodes[0])
		c.Start("n1")
		c.requireCounts("daily", keys, "after the restart")
	})
}
