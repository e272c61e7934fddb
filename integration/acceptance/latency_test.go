package acceptance_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestConserveAt20msRoundTrip(t *testing.T) {
	testkit.FullOnly(t)
	p := login
	p.OnCut = policy.Conserve
	run(t, 3, testcluster.Options{Policies: []policy.Policy{p}}, func(c *trial) {
		c.Delay(10*time.Millisecond, time.Millisecond)
		time.Sleep(3 * time.Second)
		got := c.ask(c.Nodes(), p, c.FreshKeys(500), 1, 5*time.Second)
		c.Require(got.Errors == 0, "%d of %d checks failed (%.1f%%), want 0", got.Errors, got.Calls, acceptance.Percent(got.Errors, got.Calls))
		c.requireDelay(got, 20*time.Millisecond)
		c.RequireFirstCalls(got, "on a healthy cluster")
	})
}

// After a crash, another node continues from the dead node's counters.
func TestFailoverOnSlowNetwork(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, roundTrip := range []time.Duration{10 * time.Millisecond, 80 * time.Millisecond, 150 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			run(t, 3, testcluster.Options{}, func(c *trial) {
				const used, interval = 60, 100 * time.Millisecond
				keys := c.SpendOn(daily, c.KeysOf(daily, 200, "n3"), used)
				c.Delay(roundTrip/2, 0)
				time.Sleep(10 * time.Second)
				c.Kill("n3")
				via := c.Nodes()
				right := make([]bool, len(keys))
				var calls sync.WaitGroup
				for i, key := range keys {
					calls.Go(func() {
						d, err := via[i%len(via)].Allow(c.t.Context(), daily.Name, key)
						right[i] = err == nil && d.Allowed && d.Remaining == limit-used-1
					})
					time.Sleep(interval)
				}
				calls.Wait()
				var took time.Duration
				for i := range right {
					if !right[i] {
						took = time.Duration(i+1) * interval
					}
				}
				c.Require(took <= failsOverWithin, "the dead node's keys were decided wrongly or with an error for %v of the %v watched, want at most %v",
					took, time.Duration(len(keys))*interval, failsOverWithin)
			})
		})
	}
}

// No forwarded check can be answered in time. Light users must still pass, and
// the operator must be told which setting to change.
func TestRoundTripOverDeadline(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	const setting = "cluster.deadline"
	var log testkit.Log
	run(t, 10, testcluster.Options{Deadline: 50 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(c *trial) {
		c.Delay(40*time.Millisecond, 0)
		got := c.Logins(10 * time.Second)
		c.RequireShares(got, got.Calls/2)
		c.RequireFirstCalls(got, "at a round trip of 80 ms")
		c.Require(log.Contains(setting), "the log names %s: %t", setting, log.Contains(setting))
		naming := 0
		for _, n := range c.Nodes() {
			if strings.Contains(fmt.Sprint(n.Readiness().Conditions), setting) {
				naming++
			}
		}
		c.Require(naming == 10, "the readiness of %d of 10 nodes names %s, want all", naming, setting)
	})
}
