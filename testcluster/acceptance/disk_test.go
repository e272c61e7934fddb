package acceptance_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var (
	quota = policy.Policy{Name: "quota", Limits: []limiter.Limit{
		{Algorithm: limiter.Quota, Count: limit, Period: 30 * 24 * time.Hour, Durable: true},
	}}
	durable = testcluster.Options{Policies: []policy.Policy{quota}, Disks: true}
)

// quotaUsed is what customers have used before the fault.
const quotaUsed = 60

// requireQuotas requires that customers who have used quotaUsed are served,
// but not beyond their quota.
func (c *trial) requireQuotas(keys []string, when string) {
	c.t.Helper()
	over := c.ask(c.Nodes(), quota, keys, limit-quotaUsed+1, 0)
	c.require(over.admitted == 0, "%s, %d of %d quotas were exceeded, want 0", when, over.admitted, over.calls)
	rest := c.ask(c.Nodes(), quota, keys, limit-quotaUsed, 0)
	c.require(rest.errors == 0, "%s, %d of %d customers got an error (%.0f%%), want 0", when, rest.errors, rest.calls, percent(rest.errors, rest.calls))
	lost := max(rest.denied-rest.errors-over.admitted, 0)
	c.require(lost == 0, "%s, %d customers were denied what they had left, want 0", when, lost)
}

func TestQuotaOneOfThreeDead(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, durable, func(c *trial) {
		keys := c.spend(quota, 300, quotaUsed)
		c.Kill("n3")
		time.Sleep(2 * time.Second)
		c.requireQuotas(keys, "2 s after the kill")
	})
}

// Two nodes crash with both copies of some quotas, and return on their disks. A node
// that had died earlier has nothing newer, so nobody waits for its eviction.
func TestQuotasReturnBesideADeadNode(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, durable, func(c *trial) {
		c.Kill("n6")
		time.Sleep(failsOverWithin)
		keys := c.spend(quota, 300, quotaUsed)
		c.Kill("n4")
		c.Kill("n5")
		time.Sleep(failsOverWithin)
		c.Restart("n4")
		c.Restart("n5")
		time.Sleep(2 * time.Second)
		c.requireQuotas(keys, "2 s after both have restarted")
	})
}

// Of two nodes, the one with the first name holds the tie-break.
func TestQuotaOneOfTwoDead(t *testing.T) {
	t.Parallel()
	t.Run("survivor_has_tie_break", func(t *testing.T) {
		run(t, 2, durable, func(c *trial) {
			keys := c.spend(quota, 300, quotaUsed)
			c.Kill("n2")
			time.Sleep(healsWithin)
			c.requireQuotas(keys, "15 s after the kill")
		})
	})
	t.Run("forced_eviction", func(t *testing.T) {
		run(t, 2, durable, func(c *trial) {
			keys := c.spend(quota, 300, quotaUsed)
			c.Kill("n1")
			time.Sleep(healsWithin)
			err := c.Node("n2").Evict("n1", true)
			c.require(err == nil, "the forced eviction returned %v", err)
			time.Sleep(2 * time.Second)
			c.requireQuotas(keys, "2 s after the eviction")
		})
	})
}

// A node's quotas are recovered from replicas. They must be on disk again when
// the whole cluster restarts later.
func TestRecoveredQuotasSurviveRestart(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, replace := range map[string]func(c *trial){
		"disk_replaced": func(c *trial) {
			c.ReplaceDisk("n3")
			c.Restart("n3")
		},
		"node_evicted": func(c *trial) {
			if err := c.Node("n1").Evict("n3", false); err != nil && !errors.Is(err, cluster.ErrNoMember) {
				c.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, durable, func(c *trial) {
				keys := c.spend(quota, 300, quotaUsed)
				c.Kill("n3")
				time.Sleep(healsWithin)
				replace(c)
				time.Sleep(healsWithin)
				for _, n := range c.killAll() {
					c.Restart(n.Name())
				}
				time.Sleep(healsWithin)
				c.requireQuotas(keys, "after the restart")
			})
		})
	}
}

func (c *trial) killAll() nodes {
	all := c.Nodes()
	for _, n := range all {
		c.Kill(n.Name())
	}
	return all
}

// All nodes come back on their old disks under new names, as containers do
// whose name is their host name.
func TestOldDisksUnderNewNames(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, durable, func(c *trial) {
		keys := c.spend(quota, 300, quotaUsed)
		old := c.killAll()
		start := time.Now()
		for _, n := range old {
			c.Start(c.FreshName(), testcluster.NodeOptions{DataDir: n.DataDir()})
		}
		time.Sleep(healsWithin - time.Since(start))
		c.requireQuotas(keys, "15 s after the restart")
	})
}

func TestLoneNodeKeepsCounters(t *testing.T) {
	run(t, 1, testcluster.Options{Disks: true}, func(c *trial) {
		const used = 60
		keys := c.spend(daily, 300, used)
		c.Stop("n1")
		c.Restart("n1")
		c.requireCounts(daily, keys, used)
	})
}

// A second node is set up with a copy of n3's directory. n3 keeps its place, and says what is wrong.
func TestCopiedDiskDoesNotDisplaceTheOriginal(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, durable, func(c *trial) {
		original := c.Node("n3").DataDir()
		copied := c.t.TempDir()
		c.Stop("n3")
		if err := os.CopyFS(copied, os.DirFS(original)); err != nil {
			c.t.Fatal(err)
		}
		c.Restart("n3")
		keys := c.spend(quota, 100, quotaUsed)
		c.Start("n4", testcluster.NodeOptions{DataDir: copied})
		time.Sleep(healsWithin)
		readiness := fmt.Sprint(c.Node("n3").Readiness())
		c.require(strings.Contains(readiness, "n4 and this node run on copies of one data directory"), "n3's readiness is %s", readiness)

		c.Kill("n4")
		time.Sleep(2 * time.Second)
		c.requireQuotas(keys, "2 s after the copy has ended")
	})
}
