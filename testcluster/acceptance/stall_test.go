package acceptance_test

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// A node leaves in good order just after its peers have stalled.
func TestLeaveAfterStall(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, peers := range map[string][]string{"one_peer": {"n1"}, "both_peers": {"n1", "n3"}} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, testcluster.Options{}, func(c *trial) {
				spent := c.spend(daily, 300, limit)
				for _, peer := range peers {
					c.Stall(peer, 500*time.Millisecond)
				}
				time.Sleep(550 * time.Millisecond)
				c.Stop("n2")
				time.Sleep(5 * time.Second)
				c.requireSpent(daily, spent)
			})
		})
	}
}

// throttle stops n2 for 80 ms of every 100 and returns the other nodes.
func (c *trial) throttle() nodes {
	c.Throttle("n2", 80*time.Millisecond, 100*time.Millisecond)
	return c.allBut("n2")
}

func (c *trial) allBut(name string) nodes {
	return slices.DeleteFunc(c.Nodes(), func(n *testcluster.Node) bool { return n.Name() == name })
}

// impatient has a deadline that a throttled or slow owner misses. With the default, checks would
// wait for that owner, and no share would decide.
var impatient = testcluster.Options{Deadline: 50 * time.Millisecond}

// beforeHandoff ends before a slow owner gives its keys to the others, which would then decide them.
const beforeHandoff = 2500 * time.Millisecond

// The limit has fewer units than the cluster has nodes, and the owner often
// answers after the deadline. The number of calls is prime so that they fall
// on all phases of the throttling.
func TestThrottledOwnerFirstLogins(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, impatient, func(c *trial) {
		keys := c.keysOf(login, 1999, "n2")
		got := c.ask(c.throttle(), login, keys, 1, beforeHandoff)
		c.requireShares(got, got.calls/5)
		c.requireFirstCalls(got, "with the owner throttled")
	})
}

// The same with an owner that always answers after the deadline.
func TestSlowOwnerFirstLogins(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, impatient, func(c *trial) {
		keys := c.keysOf(login, 1000, "n2")
		c.Slow("n2", 30*time.Millisecond)
		got := c.ask(c.allBut("n2"), login, keys, 1, beforeHandoff)
		c.requireShares(got, got.calls)
		c.requireFirstCalls(got, "with the owner slow")
	})
}

func TestThrottledOwnerSpentKeys(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, impatient, func(c *trial) {
		spent := c.spendOn(daily, c.keysOf(daily, 301, "n2"), limit)
		got := c.ask(c.throttle(), daily, slices.Repeat(spent, 7), 1, beforeHandoff)
		c.requireShares(got, got.calls/5)
		share := percent(got.admitted, got.calls)
		c.require(share <= 2, "%.1f%% of %d calls for spent keys were admitted, want at most 2%%", share, got.calls)
	})
}
