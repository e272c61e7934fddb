package acceptance_test

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// The deadline condition reports an owner that stays slow, and nothing else.
func TestDeadlineConditionComesAndGoes(t *testing.T) {
	testkit.FullOnly(t)
	var log testkit.Log
	run(t, 3, testcluster.Options{Deadline: 50 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(c *trial) {
		detail := func() string {
			r := c.Node("n1").Readiness()
			c.Require(r.Ready, "n1 is ready: %t", r.Ready)
			if i := slices.IndexFunc(r.Conditions, func(c cluster.Condition) bool { return c.Name == "deadline" && !c.OK }); i >= 0 {
				return r.Conditions[i].Detail
			}
			return ""
		}
		load := func() { c.ask(c.named("n1"), daily, c.FreshKeys(600), 1, 3*time.Second) }
		for _, stall := range []time.Duration{100 * time.Millisecond, 2 * time.Second} {
			c.Stall("n2", stall)
			load()
			c.Require(detail() == "" && !log.Contains("cluster.deadline"), "after a stall of %v the condition reads %q, want none and no log line", stall, detail())
		}
		time.Sleep(time.Minute)

		const want = "checks forwarded to n2 take longer than cluster.deadline (50ms): give those nodes more CPU, or fix the network"
		c.Slow("n2", 40*time.Millisecond)
		load()
		c.Require(detail() == want, "with n2 slow the condition reads %q, want %q", detail(), want)
		c.Slow("n2", 0)
		load()
		c.Require(detail() == "", "after n2 has recovered the condition reads %q, want none", detail())
	})
}
