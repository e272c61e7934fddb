package acceptance_test

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

func (c *trial) requireConservedWhole() {
	c.t.Helper()
	got := c.exhaust(c.Nodes(), conserved, c.FreshKeys(10))
	c.Require(slices.Min(got) == limit && slices.Max(got) == limit, "conserve admitted %v, want %d each", got, limit)
}

func TestExitsLeaveConserveWhole(t *testing.T) {
	run(t, 6, bothModes, func(c *trial) {
		c.Kill("n1")
		time.Sleep(time.Second)
		c.requireConservedWhole()

		for _, name := range []string{"n2", "n3", "n4"} {
			c.Kill(name)
		}
		time.Sleep(3 * time.Second)
		c.requireConservedWhole()
	})
}

func TestBurstAfterAKill(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 11, testcluster.Options{}, func(c *trial) {
		key := c.KeysOf(daily, 1, "n2")
		c.Kill("n2")
		got := c.ask(c.named("n1"), daily, slices.Repeat(key, limit+10), 1, 10*time.Millisecond)
		c.Require(got.Admitted == limit, "admitted %d, want %d", got.Admitted, limit)
	})
}

func TestBurstAtASilentOwnerOfALargeCluster(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 11, testcluster.Options{}, func(c *trial) {
		time.Sleep(3 * time.Second) // until its watchers can fence it
		key := c.KeysOf(daily, 1, "n2")
		c.PowerOff("n2")
		got := c.ask(c.named("n1"), daily, slices.Repeat(key, limit+10), 1, 10*time.Millisecond)
		c.requireDelay(got, 100*time.Millisecond)
		c.Require(got.Admitted == limit, "admitted %d, want %d", got.Admitted, limit)
	})
}

func TestASidePoolsItsShares(t *testing.T) {
	run(t, 5, testcluster.Options{}, func(c *trial) {
		for _, name := range []string{"n1", "n2", "n3"} {
			c.PowerOff(name)
		}
		time.Sleep(2 * time.Second)
		const pool = limit * 2 / 5
		for _, via := range []nodes{c.named("n4"), c.named("n4", "n5")} {
			got := c.exhaust(via, daily, c.FreshKeys(20))
			c.Require(slices.Min(got) == pool && slices.Max(got) == pool, "%d nodes admitted %v, want %d each", len(via), got, pool)
		}
	})
}
