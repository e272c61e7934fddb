package acceptance_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Virtual time starts at midnight, so no window of these policies ends during
// the test.
var (
	calendarDay = policy.Policy{Name: "day", Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: limit, Period: 24 * time.Hour}}}
	hourlyQuota = policy.Policy{Name: "hourly-quota", Limits: []limiter.Limit{{Algorithm: limiter.Quota, Count: limit, Period: time.Hour, Durable: true}}}
	oneSlot     = policy.Policy{Name: "slot", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}}
)

// requireClockOffset requires that a node on its own starts from the wrong
// clock that it is given. Otherwise a test of a wrong clock could pass without a fault.
func (c *trial) requireClockOffset(offset time.Duration) {
	c.t.Helper()
	n := c.Start("apart", testcluster.NodeOptions{Label: "apart", Policies: []policy.Policy{calendarDay}, ClockOffset: offset})
	defer c.Stop("apart")
	d, err := n.Allow(c.t.Context(), calendarDay.Name, "k")
	if err != nil {
		c.t.Fatal(err)
	}
	wall := time.Now().Add(offset)
	want := wall.Truncate(24 * time.Hour).Add(24 * time.Hour).Sub(wall)
	c.Require((d.ResetAfter-want).Abs() < time.Minute, "a lone node whose WallClock is off by %v ends the day in %v, want %v",
		offset, d.ResetAfter.Round(time.Minute), want.Round(time.Minute))
}

// runSkewed runs test for a clock that is an hour ahead, and one that is an hour behind.
func runSkewed(t *testing.T, size int, disks bool, test func(c *trial, offset time.Duration)) {
	t.Helper()
	t.Parallel()
	o := testcluster.Options{Policies: []policy.Policy{hourly, calendarDay, oneSlot}, Disks: disks}
	if disks {
		o.Policies = append(o.Policies, hourlyQuota)
	}
	for name, offset := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			if offset < 0 {
				testkit.FullOnly(t)
			}
			run(t, size, o, func(c *trial) { test(c, offset) })
		})
	}
}

func (c *trial) startSkewed(name string, o testcluster.NodeOptions, offset time.Duration) *testcluster.Node {
	o.ClockOffset = offset
	n := c.Start(name, o)
	time.Sleep(5 * time.Second)
	return n
}

// requireRightTime requires that each owner ends the day at midnight.
func (c *trial) requireRightTime(within time.Duration) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		d, err := n.Allow(c.t.Context(), calendarDay.Name, c.KeysOf(calendarDay, 1, n.Name())[0])
		off := time.Until(time.Now().Truncate(24*time.Hour).Add(24*time.Hour)) - d.ResetAfter
		c.Require(err == nil && off.Abs() <= within, "the windows of %s are off by %v, want at most %v (error: %v)", n.Name(), off, within, err)
	}
}

// requireSkewReport requires that n is ready, and that its clock condition contains want.
// If want is empty, there must be no such condition.
func (c *trial) requireSkewReport(n *testcluster.Node, want string) {
	c.t.Helper()
	r := n.Readiness()
	detail := ""
	for _, condition := range r.Conditions {
		if condition.Name == "clock" && !condition.OK {
			detail = condition.Detail
		}
	}
	c.Require(r.Ready && strings.Contains(detail, want) && (detail == "") == (want == ""),
		"%s is ready: %t, and reports %q, want %q", n.Name(), r.Ready, detail, want)
}

func TestWrongClockIsReported(t *testing.T) {
	testkit.FullOnly(t)
	var log testkit.Log
	run(t, 3, testcluster.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(c *trial) {
		c.Stall("n2", 5*time.Second)
		time.Sleep(10 * time.Second)
		c.Require(!log.Contains("clock skew") && !log.Contains("time of windows"), "a stall is not taken for skew")
		c.startSkewed("skewed", testcluster.NodeOptions{}, -time.Hour)
		for _, n := range c.Nodes() {
			c.requireSkewReport(n, "the clock of skewed is 1h0m0s behind, compared with the rest of the cluster: synchronize")
		}
		c.Require(log.Contains("clock skew detected"), "the log has a warning")
		c.StepClock("skewed", time.Hour)
		time.Sleep(3 * time.Second)
		for _, n := range c.Nodes() {
			c.requireSkewReport(n, "")
		}
	})
}

// Receipts and slots from either side hold on the other, whatever the skewed node's role.
func TestWrongClockKeepsReceiptsAndLeases(t *testing.T) {
	testkit.FullOnly(t)
	runSkewed(t, 2, false, func(c *trial, offset time.Duration) {
		ctx := c.t.Context()
		n1 := c.Node("n1")
		for _, role := range []cluster.Role{cluster.RoleOwner, cluster.RoleClient} {
			slots := c.FreshKeys(20)
			var tokens []string
			for _, key := range slots {
				g, _ := n1.Grant(ctx, policy.Request{Policy: oneSlot.Name, Key: key})
				tokens = append(tokens, g.Token)
			}
			skewed := c.startSkewed(string(role), testcluster.NodeOptions{Role: role}, offset)
			c.requireSkewReport(skewed, "the clock of "+string(role))
			for _, pair := range []nodes{{n1, skewed}, {skewed, n1}} {
				d, _ := pair[0].Check(ctx, policy.Request{Policy: hourly.Name, Key: c.FreshKeys(1)[0], Receipt: true})
				time.Sleep(time.Second)
				d, err := pair[1].Settle(ctx, d.Receipt, 10)
				c.Require(err == nil && d.Remaining == limit-10, "%s settles a receipt of %s: %d left (error: %v)", pair[1].Name(), pair[0].Name(), d.Remaining, err)
			}
			lost := 0
			for i, key := range slots {
				second, _ := skewed.Grant(ctx, policy.Request{Policy: oneSlot.Name, Key: key})
				if held, err := skewed.Release(ctx, tokens[i]); second.Decision.Allowed || !held || err != nil {
					lost++
				}
			}
			c.Require(lost == 0, "%d of %d slots were lost, want 0", lost, len(slots))
			c.Stop(skewed.Name())
		}
	})
}

// The skewed node is one of two, which outvotes neither clock. Had it followed its own, it
// would be 0.6 s off after ten minutes.
func TestWrongClockStays(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	runSkewed(t, 1, false, func(c *trial, offset time.Duration) {
		spent := c.Spend(hourly, 100, limit)
		c.startSkewed("skewed", testcluster.NodeOptions{}, offset)
		time.Sleep(10 * time.Minute)
		c.requireRightTime(10 * time.Millisecond)
		c.requireSkewReport(c.Node("n1"), "the clock of skewed")
		c.RequireSpent(hourly, spent)
		c.Stop("n1")
		time.Sleep(5 * time.Second)
		c.RequireSpent(hourly, spent)
	})
}

// The node's tables have seen the wrong time before it meets the others.
func TestWrongClockServesAloneFirst(t *testing.T) {
	testkit.FullOnly(t)
	runSkewed(t, 2, false, func(c *trial, offset time.Duration) {
		spent := c.Spend(hourly, 100, limit)
		c.Start("skewed", testcluster.NodeOptions{Join: []string{}})
		c.Kill("skewed") // now it has an address to cut
		c.Cut([]string{"skewed"}, []string{"n1", "n2"})
		skewed := c.startSkewed("skewed", testcluster.NodeOptions{}, offset)
		c.ask(nodes{skewed}, hourly, c.FreshKeys(100), 1, 0)
		c.Heal()
		c.Await(time.Minute, "the nodes to meet", func() bool { return c.Agree() && c.Connected() })
		time.Sleep(5 * time.Second)
		c.requireRightTime(10 * time.Millisecond)
		c.RequireSpent(hourly, spent)
	})
}

func TestWrongClockRestartsOnItsDisk(t *testing.T) {
	testkit.FullOnly(t)
	runSkewed(t, 2, true, func(c *trial, offset time.Duration) {
		own := testcluster.NodeOptions{DataDir: c.t.TempDir()}
		c.startSkewed("n3", own, 0)
		windows := c.Spend(hourly, 60, limit)
		quotas := c.Spend(hourlyQuota, 60, limit)
		for _, end := range []func(string){c.Kill, c.Stop} {
			end("n3")
			c.startSkewed("n3", own, offset)
			c.requireRightTime(10 * time.Millisecond)
			c.RequireSpent(hourly, windows)
			c.RequireSpent(hourlyQuota, quotas)
		}
	})
}

// After a power failure no node has the cluster's time, and the skewed node's disk may be
// the one that a quota is recovered from.
func TestWrongClockAfterAllRestart(t *testing.T) {
	testkit.FullOnly(t)
	runSkewed(t, 2, true, func(c *trial, offset time.Duration) {
		own := testcluster.NodeOptions{DataDir: c.t.TempDir()}
		c.startSkewed("n3", own, 0)
		quotas := c.Spend(hourlyQuota, 60, limit)
		for _, n := range c.Nodes() {
			c.Kill(n.Name())
		}
		c.startSkewed("n3", own, offset)
		c.Restart("n1")
		c.Restart("n2")
		time.Sleep(15 * time.Second)
		c.requireRightTime(10 * time.Millisecond)
		c.RequireSpent(hourlyQuota, quotas)
		c.RequireCounts(hourlyQuota, c.Spend(hourlyQuota, 10, 1), 1, "for new customers")
	})
}

// A cluster that began with a wrong clock keeps its time when right ones join, and slews.
func TestWrongClockFoundsTheCluster(t *testing.T) {
	runSkewed(t, 0, false, func(c *trial, offset time.Duration) {
		c.startSkewed("skewed", testcluster.NodeOptions{}, offset)
		spent := c.Spend(hourly, 100, limit)
		c.form("", "")
		time.Sleep(time.Minute)
		c.RequireSpent(hourly, spent)
		c.requireSkewReport(c.Node("n1"), "the clock of skewed")
		c.requireSkewReport(c.Node("n1"), "the cluster's time for windows is")
	})
}
