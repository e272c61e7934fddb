package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A conserved limit whose counts may be on a down node is used up for one period. That period
// must neither end early nor begin again when the keys move to other nodes.
func TestLostCountsDenyForOnePeriod(t *testing.T) {
	testkit.FullOnly(t)
	const period = time.Minute
	p := conserved
	p.Limits = []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: limit, Period: period}}

	run(t, 5, testcluster.Options{Policies: []policy.Policy{p}}, func(c *trial) {
		keys := c.Spend(p, 200, limit)
		c.PowerOff("n4")
		c.PowerOff("n5")
		lostAt := time.Now()

		replace := func(name string) {
			c.Start(c.FreshName(), testcluster.NodeOptions{})
			time.Sleep(3 * time.Second)
			c.Stop(name)
		}

		time.Sleep(period / 2)
		replace("n1")
		time.Sleep(time.Until(lostAt.Add(period - 5*time.Second)))
		got := c.ask(c.Nodes(), p, keys, 1, time.Second)
		c.Require(got.Admitted == 0, "within the period, %d used-up keys were admitted, want none", got.Admitted)

		time.Sleep(time.Until(lostAt.Add(period + healsWithin)))
		got = c.ask(c.Nodes(), p, keys, 1, time.Second)
		c.Require(got.Denied == 0 && got.Errors == 0, "after the period, %d keys were denied and %d failed, want none", got.Denied, got.Errors)

		replace("n2")
		got = c.ask(c.Nodes(), p, keys, 1, time.Second)
		c.Require(got.Denied == 0 && got.Errors == 0, "after a later deploy, %d keys were denied and %d failed, want none", got.Denied, got.Errors)
	})
}
