package acceptance

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// WrongClockJoinsAndLeaves lets a node whose clock is an hour off join, and then leave.
func WrongClockJoinsAndLeaves(t *testing.T, run Runner) {
	for direction, offset := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		t.Run(direction, func(t *testing.T) {
			run(t, Setup{Size: 3, Policies: []policy.Policy{Hourly, Daily}, ClockOffset: offset}, func(c *Trial) {
				if left := time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)); left < 2*time.Minute {
					time.Sleep(left) // the window must not end during the test
				}
				whileThere := c.Spend(Hourly, 300, Limit)
				afterwards := c.Spend(Hourly, 300, Limit)
				receipt := c.Node("n1").Charge(Daily.Name, "receipt")

				c.StartSkewed()
				time.Sleep(5 * time.Second)
				c.RequireSpent(Hourly, whileThere)
				err := c.Node(Skewed).Settle(receipt, 2)
				c.Require(err == nil, "the skewed node settles an earlier receipt (error: %v)", err)
				report := c.Node("n1").Readiness()
				c.Require(strings.Contains(report, "the clock of skewed is 1h0m0s "+direction), "readiness names the skewed node: %s", report)
				c.requireBlockLasts("n1", Skewed)
				c.requireBlockLasts(Skewed, "n1")

				c.Stop(Skewed)
				time.Sleep(5 * time.Second)
				c.RequireSpent(Hourly, append(whileThere, afterwards...))
			})
		})
	}
}

// requireBlockLasts requires that a block that is set on one node holds on another until it expires.
func (c *Trial) requireBlockLasts(on, other string) {
	c.t.Helper()
	const want = 3 * time.Second
	key := c.FreshKeys(1)[0]
	set := time.Now()
	c.Node(on).Block(Daily.Name, key, want)
	blocked := func() bool { return !c.Node(other).Check(Daily.Name, key, 0).Allowed }
	testkit.Eventually(c.t, "the block to arrive", blocked)
	testkit.Eventually(c.t, "the block to expire", func() bool { return !blocked() })
	lasted := time.Since(set)
	c.Require((lasted-want).Abs() < time.Second, "a block for %v from %s lasted %v on %s", want, on, lasted, other)
}
