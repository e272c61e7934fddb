package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// A pod beside three healthy nodes crashes again and again, each time under a
// new name.
func TestAcceptanceCrashLoop(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 3}, func(c *trial) {
		for i := range 5 {
			n := c.Launch(c.freshName())
			time.Sleep(5 * time.Second)
			c.Kill(n)
			time.Sleep(healsWithin)
			c.requireWhole(fmt.Sprint("15 s after crash ", i+1))
		}
	})
}

// Two deploys kill each node in turn and replace it under a new name.
func TestAcceptanceDeploysUnderNewNames(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 3}, func(c *trial) {
		spent := c.spend("daily", 300, trialLimit)
		var during verdicts
		for range 2 * len(c.Nodes) {
			c.Kill(c.Nodes[0])
			c.Start(c.freshName())
			during.add(c.logins(10 * time.Second))
		}
		c.requireFirstCalls(during, "during the deploys")
		time.Sleep(5 * time.Second)
		c.requireWhole("15 s after the last kill")
		c.requireFirstCalls(c.logins(10*time.Second), "after the deploys")
		c.requireSpent("daily", spent)
	})
}

func TestAcceptanceMajorityKilled(t *testing.T) {
	harness.Long(t)
	for _, size := range []struct{ from, to int }{{6, 2}, {3, 1}} {
		t.Run(fmt.Sprintf("%d_to_%d", size.from, size.to), func(t *testing.T) {
			runTrial(t, harness.ClusterOptions{Size: size.from}, func(c *trial) {
				c.Kill(c.Nodes[:size.from-size.to]...)
				time.Sleep(healsWithin)
				c.requireWhole("15 s after the kill")
			})
		})
	}
}

func TestAcceptanceTwoOfSixDie(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 6}, func(c *trial) {
		c.Kill(c.Nodes[4:]...)
		c.requireFirstCalls(c.ask(c.Nodes, "daily", c.freshKeys(1000), 1, 5*time.Second), "before the replacements start")
		c.Start(c.freshName())
		c.Start(c.freshName())
		time.Sleep(40 * time.Second)
		c.requireFirstCalls(c.ask(c.Nodes, "daily", c.freshKeys(1000), 1, 0), "40 s after they start")
	})
}

// A node gets SIGTERM while its peers are stopped for half a second, or just
// after that.
func TestAcceptanceLeaveAfterStall(t *testing.T) {
	harness.Long(t)
	for name, leaveAt := range map[string]time.Duration{"during": 350 * time.Millisecond, "after": 550 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			runTrial(t, harness.ClusterOptions{Size: 3}, func(c *trial) {
				spent := c.spend("daily", 300, trialLimit)
				for _, peer := range []*harness.Node{c.Nodes[0], c.Nodes[2]} {
					peer.Signal(harness.SigStop)
					time.AfterFunc(500*time.Millisecond, func() { _ = peer.Cmd.Process.Signal(harness.SigCont) })
				}
				time.Sleep(leaveAt)
				c.Stop(c.Nodes[1])
				time.Sleep(5 * time.Second)
				c.requireSpent("daily", spent)
			})
		})
	}
}

// impatientConfig has a deadline that a throttled owner misses. With the default, checks would wait
// for that owner, and no share would decide.
const impatientConfig = "cluster: {deadline: 50ms}\n" + trialPolicies

// askBesideThrottled checks the keys through the other nodes while n2 is throttled. It is brief,
// because a slow owner soon gives its keys to the others.
func (c *trial) askBesideThrottled(policy string, keys []string) verdicts {
	stop := throttle(c.T, c.Nodes[1])
	defer stop()
	others := slices.Delete(slices.Clone(c.Nodes), 1, 2)
	return c.ask(others, policy, keys, 1, 3*time.Second)
}

func TestAcceptanceThrottledOwnerFirstLogins(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 6, Config: impatientConfig}, func(c *trial) {
		v := c.askBesideThrottled("login", c.keysOwnedBy(c.Nodes[1], "login", 1999))
		c.requireShares(v, 100)
		c.requireFirstCalls(v, "with the owner throttled")
	})
}

func TestAcceptanceThrottledOwnerSpentKeys(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 3, Config: impatientConfig}, func(c *trial) {
		spent := c.spend("daily", 301, trialLimit)
		v := c.askBesideThrottled("daily", slices.Repeat(spent, 7))
		c.requireShares(v, 50)
		share := percent(v.admitted, v.calls)
		c.require(share <= 2, "%.1f%% of %d calls for spent keys were admitted, want at most 2%%", share, v.calls)
	})
}
