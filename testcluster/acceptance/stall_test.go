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

// The limit has fewer units than the cluster has nodes, and one node often
// answers after the deadline. The number of calls is prime so that they fall
// on all phases of the throttling.
func TestThrottledOwnerFirstLogins(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, testcluster.Options{}, func(c *trial) {
		c.requireFirstCalls(c.ask(c.throttle(), login, c.keys(1999), 1, 10*time.Second), "with one node throttled")
	})
}

// The same with a node that always answers after the deadline.
func TestSlowOwnerFirstLogins(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, testcluster.Options{}, func(c *trial) {
		c.Slow("n2", 30*time.Millisecond)
		time.Sleep(5 * time.Second)
		c.requireFirstCalls(c.ask(c.allBut("n2"), login, c.keys(1000), 1, 5*time.Second), "with one node slow")
	})
}

func TestThrottledOwnerSpentKeys(t *testing.T) {
	run(t, 3, testcluster.Options{}, func(c *trial) {
		spent := c.spend(daily, 301, limit)
		got := c.ask(c.throttle(), daily, slices.Repeat(spent, 7), 1, 10*time.Second)
		share := percent(got.admitted, got.calls)
		c.require(share <= 2, "%.1f%% of %d calls for spent keys were admitted, want at most 2%%", share, got.calls)
	})
}
