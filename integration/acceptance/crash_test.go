package acceptance_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	healsWithin = acceptance.HealsWithin
	// failsOverWithin is how long it may take to notice a crash and act on it.
	failsOverWithin = 3 * time.Second
)

// Most nodes vanish without a sign. That could be a split, so the survivors
// must keep to their shares until an evict_after that the user has set.
func TestMajoritySilent(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	t.Parallel()
	for _, size := range acceptance.MajorityLosses {
		t.Run(fmt.Sprintf("%d_to_%d", size.From, size.To), func(t *testing.T) {
			if size.From > 3 {
				expensive(t)
			}
			const evictAfter = time.Minute
			run(t, size.From, testcluster.Options{EvictAfter: evictAfter}, func(c *trial) {
				for _, n := range c.Nodes()[:size.From-size.To] {
					c.PowerOff(n.Name())
				}
				const early = 10 * time.Second
				evictAt := time.Now().Add(evictAfter)
				time.Sleep(time.Until(evictAt) - early)
				got := c.Allowance(40)
				c.Require(got.Most < limit, "%v before evict_after, %v, want only a share", early, got)
				time.Sleep(time.Until(evictAt))
				c.RequireWhole(failsOverWithin, "evict_after")
			})
		})
	}
}

// The two nodes that die are one zone of three, so every counter has a replica
// that survives.
func TestZoneDies(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 0, testcluster.Options{}, func(c *trial) {
		c.form("a", "a", "b", "b", "c", "c")
		const used = 60
		keys := c.Spend(daily, 1000, used)
		for _, name := range c.Zone("c") {
			c.Kill(name)
		}
		c.RequireFirstCalls(c.ask(c.Nodes(), daily, c.FreshKeys(1000), 1, healsWithin), "after the zone died")
		c.RequireCounts(daily, keys, used, "15 s after the zone died")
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
		most := slices.Max(c.exhaust(c.Nodes(), conserved, c.FreshKeys(10)))
		c.Require(most <= limit/2, "before evict_after, conserve admitted up to %d, want at most %d", most, limit/2)

		time.Sleep(time.Until(evictAt) + healsWithin)
		c.requireConservedWhole()
	})
}
