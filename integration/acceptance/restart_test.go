package acceptance_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// stopTogether sends SIGTERM to all nodes at the same time.
func (c *trial) stopTogether() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 30*time.Second)
	defer cancel()
	var closing sync.WaitGroup
	for _, n := range c.Nodes() {
		closing.Go(func() { _ = n.Close(ctx) }) // a node that cannot hand off says so
	}
	closing.Wait()
	c.killAll()
}

// Nodes with disks that stop in order keep ordinary counters, whether or not they can hand off.
func TestOrderlyStopOfAllKeepsCounters(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, stop := range map[string]struct {
		size int
		all  func(c *trial)
	}{
		"together": {3, (*trial).stopTogether},
		"together_with_delay": {3, func(c *trial) {
			c.Delay(time.Millisecond, 0)
			c.stopTogether()
		}},
		"cut_off_from_each_other": {3, func(c *trial) {
			c.Cut([]string{"n1"}, []string{"n2", "n3"})
			c.Cut([]string{"n2"}, []string{"n3"})
			for _, n := range c.Nodes() {
				c.Stop(n.Name())
			}
			c.Heal()
		}},
		"after_the_peer_has_crashed": {2, func(c *trial) {
			c.Kill("n1")
			time.Sleep(time.Second)
			c.Stop("n2")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, stop.size, testcluster.Options{Disks: true}, func(c *trial) {
				keys := c.Spend(daily, 100, limit)
				all := c.Nodes()
				stop.all(c)
				for _, n := range all {
					c.Restart(n.Name())
				}
				time.Sleep(healsWithin)
				c.RequireSpent(daily, keys)
			})
		})
	}
}

// Nodes that left earlier wait for the one that left last, even one that the first never met.
func TestRestartWaitsForLastNodeToLeave(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 2, durable, func(c *trial) {
		keys := c.Spend(quota, 100, limit)
		c.Stop("n1")
		c.form("")
		c.Stop("n2")
		c.Stop("n3")
		c.Restart("n1")
		c.Restart("n2")
		time.Sleep(5 * time.Second)
		c.RequireSpent(quota, keys)
		c.Restart("n3")
	})
}

// A node that restarts alone has no sessions, so it learns by probing that the others are dead.
// It then does not wait for the evict_after that the user has set.
func TestLoneSurvivorRestarts(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, testcluster.Options{Disks: true, EvictAfter: time.Hour}, func(c *trial) {
		c.killAll()
		n := c.Restart("n1")
		c.RequireWhole(healsWithin, "its start returned")
		c.Require(n.Readiness().Ready, "readiness is %+v, want ready", n.Readiness())
	})
}

// The node with the tie-break restarts without a disk. The two regain a quorum by its name.
func TestRestartWithoutDiskRestoresQuorum(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		policy    policy.Policy
		noStandby bool
	}{"conserved": {conserved, false}, "no_standby": {daily, true}} {
		t.Run(name, func(t *testing.T) {
			p := c.policy
			run(t, 2, testcluster.Options{Policies: []policy.Policy{p}, NoStandby: c.noStandby}, func(c *trial) {
				c.Restart("n1")
				time.Sleep(healsWithin)
				got := c.ask(c.Nodes(), p, c.FreshKeys(100), limit, 0)
				c.Require(got.Denied+got.Errors == 0, "new keys that ask for their whole limit: %+v, want all admitted", got)
			})
		})
	}
}

// A confirmed reset of a quota survives a crash of the owner right after it.
func TestResetSurvivesCrash(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, durable, func(c *trial) {
		keys := c.SpendOn(quota, c.KeysOf(quota, 1, "n3"), limit)
		if _, err := c.Node("n1").ResetTarget(c.t.Context(), policy.Target{Policy: quota.Name, Key: keys[0], Limit: quota.Name}); err != nil {
			c.t.Fatal(err)
		}
		c.Restart("n3")
		time.Sleep(5 * time.Second)
		c.RequireCounts(quota, keys, 0, "after the reset and the crash")
	})
}

// A new node takes a silent member's name. The old member keeps its escrow until it is evicted.
func TestEvictMemberWhoseNameIsTaken(t *testing.T) {
	run(t, 3, testcluster.Options{Policies: []policy.Policy{daily, conserved}}, func(c *trial) {
		c.PowerOff("n3")
		time.Sleep(healsWithin)
		c.Move("n3")
		c.Start("n3", testcluster.NodeOptions{})
		c.RequireWhole(5*time.Second, "the new n3 started")
		got := c.ask(c.Nodes(), conserved, c.FreshKeys(50), limit, 0)
		c.Require(got.Admitted == 0, "before the eviction, %d keys got the whole conserved limit, want 0", got.Admitted)

		err := c.Node("n1").Evict("n3", false)
		c.Require(err == nil, "evicting the old n3 returned %v", err)
		time.Sleep(failsOverWithin)
		got = c.ask(c.Nodes(), conserved, c.FreshKeys(50), limit, 0)
		c.Require(got.Denied+got.Errors == 0, "after it, keys that ask for the whole conserved limit: %+v, want all admitted", got)
		err = c.Node("n1").Evict("n3", false)
		c.Require(errors.Is(err, cluster.ErrMemberAlive), "evicting the new n3 returned %v, want a refusal", err)
	})
}

func (c *trial) killAll() {
	for _, n := range c.Nodes() {
		c.Kill(n.Name())
	}
}
