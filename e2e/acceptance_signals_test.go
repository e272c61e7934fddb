package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A pod beside three healthy nodes crashes again and again, each time under a
// new name.
func TestAcceptanceCrashLoop(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{size: 3}, func(c *trial) {
		for i := range 5 {
			n := c.launch(c.freshName())
			time.Sleep(5 * time.Second)
			c.kill(n)
			time.Sleep(healsWithin)
			c.requireWhole(fmt.Sprint("15 s after crash ", i+1))
		}
	})
}

// Two deploys kill each node in turn and replace it under a new name.
func TestAcceptanceDeploysUnderNewNames(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{size: 3}, func(c *trial) {
		spent := c.spend("daily", 300, trialLimit)
		var during verdicts
		for range 2 * len(c.nodes) {
			c.kill(c.nodes[0])
			c.begin(c.freshName())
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
	long(t)
	for _, size := range []struct{ from, to int }{{6, 2}, {3, 1}} {
		t.Run(fmt.Sprintf("%d_to_%d", size.from, size.to), func(t *testing.T) {
			runTrial(t, trialOptions{size: size.from}, func(c *trial) {
				c.kill(c.nodes[:size.from-size.to]...)
				time.Sleep(healsWithin)
				c.requireWhole("15 s after the kill")
			})
		})
	}
}

func TestAcceptanceTwoOfSixDie(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{size: 6}, func(c *trial) {
		c.kill(c.nodes[4:]...)
		c.requireFirstCalls(c.ask(c.nodes, "daily", c.freshKeys(1000), 1, 5*time.Second), "before the replacements start")
		c.begin(c.freshName())
		c.begin(c.freshName())
		time.Sleep(40 * time.Second)
		c.requireFirstCalls(c.ask(c.nodes, "daily", c.freshKeys(1000), 1, 0), "40 s after they start")
	})
}

// A node gets SIGTERM while its peers are stopped for half a second, or just
// after that.
func TestAcceptanceLeaveAfterStall(t *testing.T) {
	long(t)
	for name, leaveAt := range map[string]time.Duration{"during": 350 * time.Millisecond, "after": 550 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			runTrial(t, trialOptions{size: 3}, func(c *trial) {
				spent := c.spend("daily", 300, trialLimit)
				for _, peer := range []*node{c.nodes[0], c.nodes[2]} {
					peer.signal(sigStop)
					time.AfterFunc(500*time.Millisecond, func() { _ = peer.cmd.Process.Signal(sigCont) })
				}
				time.Sleep(leaveAt)
				c.end(c.nodes[1])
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
	stop := throttle(c.t, c.nodes[1])
	defer stop()
	others := slices.Delete(slices.Clone(c.nodes), 1, 2)
	return c.ask(others, policy, keys, 1, 3*time.Second)
}

func TestAcceptanceThrottledOwnerFirstLogins(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{size: 6, config: impatientConfig}, func(c *trial) {
		v := c.askBesideThrottled("login", c.keysOwnedBy(c.nodes[1], "login", 1999))
		c.requireShares(v, 100)
		c.requireFirstCalls(v, "with the owner throttled")
	})
}

func TestAcceptanceThrottledOwnerSpentKeys(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{size: 3, config: impatientConfig}, func(c *trial) {
		spent := c.spend("daily", 301, trialLimit)
		v := c.askBesideThrottled("daily", slices.Repeat(spent, 7))
		c.requireShares(v, 50)
		share := percent(v.admitted, v.calls)
		c.require(share <= 2, "%.1f%% of %d calls for spent keys were admitted, want at most 2%%", share, v.calls)
	})
}
