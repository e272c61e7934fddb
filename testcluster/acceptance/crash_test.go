package acceptance_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	// healsWithin is how long limits may stay reduced after processes die.
	healsWithin = 15 * time.Second
	// failsOverWithin is how long it may take to notice a crash and act on it.
	failsOverWithin = 3 * time.Second
)

// A pod beside three healthy nodes crashes again and again, each time under a
// new name.
func TestCrashLoop(t *testing.T) {
	testkit.FullOnly(t)
	crashLoop(t, 4)
}

func TestCrashLoop50Times(t *testing.T) {
	expensive(t)
	crashLoop(t, 50)
}

func crashLoop(t *testing.T, crashes int) {
	slow(t)
	run(t, 3, testcluster.Options{}, func(c *trial) {
		for i := range crashes {
			name := c.FreshName()
			c.Start(name, testcluster.NodeOptions{})
			time.Sleep(5 * time.Second)
			c.Kill(name)
			c.Forget(name)
			c.requireWhole(healsWithin, fmt.Sprint("crash ", i+1))
		}
		if *long {
			time.Sleep(cluster.DefaultEvictAfter)
			c.requireWhole(healsWithin, "evict_after has passed")
		}
	})
}

// Two deploys kill each node in turn and replace it under a new name.
func TestDeploysUnderNewNames(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	run(t, 3, testcluster.Options{}, func(c *trial) {
		spent := c.spend(daily, 300, limit)
		var during tally
		for range 2 {
			for _, old := range c.Nodes() {
				c.Kill(old.Name())
				c.Start(c.FreshName(), testcluster.NodeOptions{})
				during.add(c.logins(10 * time.Second))
			}
		}
		c.requireFirstCalls(during, "during the deploys")
		c.requireWhole(5*time.Second, "the deploys") // 15 s after the last kill
		c.requireFirstCalls(c.logins(10*time.Second), "after the deploys")
		c.requireSpent(daily, spent)
	})
}

var majorityLosses = []struct{ from, to int }{{6, 2}, {3, 1}}

// Most nodes are killed at once. Their ports refuse connections.
func TestMajorityKilled(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, size := range majorityLosses {
		t.Run(fmt.Sprintf("%d_to_%d", size.from, size.to), func(t *testing.T) {
			run(t, size.from, testcluster.Options{}, func(c *trial) {
				for _, n := range c.Nodes()[:size.from-size.to] {
					c.Kill(n.Name())
				}
				c.requireWhole(healsWithin, "the kill")
			})
		})
	}
}

// Most nodes vanish without a sign. That could be a split, so the survivors
// must keep to their shares until an evict_after that the user has set.
func TestMajoritySilent(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	t.Parallel()
	for _, size := range majorityLosses {
		t.Run(fmt.Sprintf("%d_to_%d", size.from, size.to), func(t *testing.T) {
			if size.from > 3 {
				expensive(t)
			}
			const evictAfter = time.Minute
			run(t, size.from, testcluster.Options{EvictAfter: evictAfter}, func(c *trial) {
				for _, n := range c.Nodes()[:size.from-size.to] {
					c.PowerOff(n.Name())
				}
				const early = 10 * time.Second
				evictAt := time.Now().Add(evictAfter)
				time.Sleep(time.Until(evictAt) - early)
				got := c.allowance(40)
				c.require(got.most < limit, "%v before evict_after, %v, want only a share", early, got)
				time.Sleep(time.Until(evictAt))
				c.requireWhole(failsOverWithin, "evict_after")
			})
		})
	}
}

// Two of six nodes die together and are replaced under new names.
func TestTwoOfSixDie(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	run(t, 6, testcluster.Options{}, func(c *trial) {
		c.Kill("n5")
		c.Kill("n6")
		c.requireFirstCalls(c.ask(c.Nodes(), daily, c.keys(1000), 1, 5*time.Second), "before the replacements start")
		c.Start(c.FreshName(), testcluster.NodeOptions{})
		c.Start(c.FreshName(), testcluster.NodeOptions{})
		time.Sleep(40 * time.Second)
		c.requireFirstCalls(c.ask(c.Nodes(), daily, c.keys(1000), 1, 0), "40 s after they start")
	})
}

// The two nodes that die are one zone of three, so every counter has a replica
// that survives.
func TestZoneDies(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 0, testcluster.Options{}, func(c *trial) {
		c.form("a", "a", "b", "b", "c", "c")
		const used = 60
		keys := c.spend(daily, 1000, used)
		for _, name := range c.Zone("c") {
			c.Kill(name)
		}
		c.requireFirstCalls(c.ask(c.Nodes(), daily, c.keys(1000), 1, healsWithin), "after the zone died")
		c.requireCounts(daily, keys, used)
	})
}

// A quorum falls silent, and new nodes take its names at other addresses. The old nodes could
// still be running behind a network split, so the others wait for evict_after.
func TestSilentQuorumReplacedElsewhere(t *testing.T) {
	testkit.FullOnly(t)
	const evictAfter = time.Minute
	o := bothModes
	o.EvictAfter = evictAfter
	run(t, 4, o, func(c *trial) {
		quorum := []string{"n1", "n4"} // half of the voters, with the first by name
		for _, name := range quorum {
			c.PowerOff(name)
		}
		evictAt := time.Now().Add(evictAfter)
		time.Sleep(10 * time.Second)
		for _, name := range quorum {
			c.Move(name)
			c.Restart(name)
		}

		time.Sleep(time.Until(evictAt) - 15*time.Second)
		most := slices.Max(c.exhaust(c.Nodes(), conserved, c.keys(10)))
		c.require(most <= limit/2, "before evict_after, conserve admitted up to %d, want at most %d", most, limit/2)

		time.Sleep(time.Until(evictAt) + healsWithin)
		c.requireConservedWhole()
	})
}
