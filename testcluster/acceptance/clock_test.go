package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Virtual time starts at midnight, so no window of these policies ends during
// the test.
var (
	hourly      = policy.Policy{Name: "hourly", Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: limit, Period: time.Hour}}}
	calendarDay = policy.Policy{Name: "day", Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: limit, Period: 24 * time.Hour}}}
)

// A node whose clock is an hour off joins, then leaves.
func TestWrongClockJoinsAndLeaves(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, testcluster.Options{Policies: []policy.Policy{hourly, calendarDay}}, func(c *trial) {
				c.requireClockOffset(offset)
				whileThere, afterwards := c.spend(hourly, 300, limit), c.spend(hourly, 300, limit)
				c.Start("skewed", testcluster.NodeOptions{ClockOffset: offset})
				time.Sleep(5 * time.Second)
				c.requireSpent(hourly, whileThere)
				c.Stop("skewed")
				time.Sleep(5 * time.Second)
				c.requireSpent(hourly, append(whileThere, afterwards...))
			})
		})
	}
}

// requireClockOffset requires that a node on its own starts from the wrong
// clock that it is given. Otherwise the test above would pass without a fault.
func (c *trial) requireClockOffset(offset time.Duration) {
	c.t.Helper()
	n := c.Start("apart", testcluster.NodeOptions{Label: "apart", ClockOffset: offset})
	defer c.Stop("apart")
	d, err := n.Allow(c.t.Context(), calendarDay.Name, "k")
	if err != nil {
		c.t.Fatal(err)
	}
	wall := time.Now().Add(offset)
	want := wall.Truncate(24 * time.Hour).Add(24 * time.Hour).Sub(wall)
	c.require((d.ResetAfter-want).Abs() < time.Minute, "a lone node whose WallClock is off by %v ends the day in %v, want %v",
		offset, d.ResetAfter.Round(time.Minute), want.Round(time.Minute))
}
