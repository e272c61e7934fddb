package acceptance

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Used is what keys have used before the fault.
const Used = 60

func withQuotas(size int) Setup {
	return Setup{Size: size, Policies: []policy.Policy{Quota}, Disks: true}
}

// QuotaOneOfThreeDead kills one of three nodes that have quotas.
func QuotaOneOfThreeDead(t *testing.T, run Runner) {
	run(t, withQuotas(3), func(c *Trial) {
		keys := c.Spend(Quota, 300, Used)
		c.Kill("n3")
		time.Sleep(2 * time.Second)
		c.RequireCounts(Quota, keys, Used, "2 s after the kill")
	})
}

// QuotaOneOfTwoDead kills either of two nodes. The one with the first name holds the tie-break.
func QuotaOneOfTwoDead(t *testing.T, run Runner) {
	t.Run("survivor_has_tie_break", func(t *testing.T) {
		run(t, withQuotas(2), func(c *Trial) {
			keys := c.Spend(Quota, 300, Used)
			c.Kill("n2")
			time.Sleep(HealsWithin)
			c.RequireCounts(Quota, keys, Used, "15 s after the kill")
		})
	})
	t.Run("forced_eviction", func(t *testing.T) {
		run(t, withQuotas(2), func(c *Trial) {
			keys := c.Spend(Quota, 300, Used)
			c.Kill("n1")
			time.Sleep(HealsWithin)
			c.Node("n2").Evict("n1", true)
			time.Sleep(2 * time.Second)
			c.RequireCounts(Quota, keys, Used, "2 s after the eviction")
		})
	})
}

// RecoveredQuotasSurviveRestart has a node's quotas recovered from replicas. They must be on disk
// again when the whole cluster restarts later.
func RecoveredQuotasSurviveRestart(t *testing.T, run Runner) {
	for name, replace := range map[string]func(c *Trial){
		"disk_replaced": func(c *Trial) {
			c.LoseDisk("n3")
			c.Start("n3")
		},
		"node_evicted": func(c *Trial) { c.Node("n1").Evict("n3", false) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, withQuotas(3), func(c *Trial) {
				keys := c.Spend(Quota, 300, Used)
				c.Kill("n3")
				time.Sleep(HealsWithin)
				replace(c)
				time.Sleep(HealsWithin)
				all := c.Running()
				c.Kill(all...)
				for _, name := range all {
					c.Launch(name)
				}
				time.Sleep(HealsWithin)
				c.RequireCounts(Quota, keys, Used, "after the restart")
			})
		})
	}
}

// OldDisksUnderNewNames brings all nodes back on their old disks under new names, as happens to
// containers whose name is their host name.
func OldDisksUnderNewNames(t *testing.T, run Runner) {
	run(t, withQuotas(3), func(c *Trial) {
		keys := c.Spend(Quota, 300, Used)
		all := c.Running()
		c.Kill(all...)
		killed := time.Now()
		for _, old := range all {
			name := c.FreshName()
			c.MoveDisk(old, name)
			c.Launch(name)
		}
		time.Sleep(HealsWithin - time.Since(killed))
		c.RequireCounts(Quota, keys, Used, "15 s after the restart")
	})
}

// LoneNodeKeepsCounters restarts the only node in good order.
func LoneNodeKeepsCounters(t *testing.T, run Runner) {
	run(t, Setup{Size: 1, Disks: true}, func(c *Trial) {
		keys := c.Spend(Daily, 300, Used)
		c.Stop("n1")
		c.Start("n1")
		c.RequireCounts(Daily, keys, Used, "after the restart")
	})
}
