package acceptance_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// All round trips grow beyond the deadline, but the owners keep answering.
func TestSlowOwnersStayExact(t *testing.T) {
	run(t, 3, testcluster.Options{}, func(c *trial) {
		askers := c.named("n1", "n3")
		spent := c.SpendOn(daily, c.KeysOf(daily, 12, "n2"), limit)
		for delay := 50 * time.Millisecond; delay <= 500*time.Millisecond; delay += 50 * time.Millisecond {
			c.Delay(delay, 0)
			time.Sleep(2 * time.Second)
		}

		got := c.ask(askers, daily, spent, 1, 0)
		c.Require(got.Admitted == 0 && got.Shared == 0 && got.Errors == 0, "spent keys: %+v, want the owner's denials", got)
		c.requireDelay(got, timing.Deadline+time.Millisecond)

		light := c.KeysOf(daily, 1, "n2")
		got = c.ask(askers, daily, slices.Repeat(light, 6), 1, 0)
		c.Require(got.Admitted == 6 && got.Shared == 0, "a light user: %+v, want the owner to admit all", got)

		// A policy that prefers a share gets it at the deadline, also in a batch.
		prompt := policy.Request{Policy: daily.Name, Key: c.KeysOf(daily, 1, "n2")[0], OnUnreachable: new(policy.Share)}
		single, _ := askers[0].Check(c.t.Context(), prompt)
		for _, d := range []policy.Decision{single, askers[0].CheckAll(c.t.Context(), []policy.Request{prompt})[0].Decision} {
			c.Require(d.Source == limiter.SourceShare && d.Cause == limiter.CauseOwnerSlow, "on_unreachable: share got %v because of %v", d.Source, d.Cause)
		}

		hurried, cancel := context.WithTimeout(c.t.Context(), 900*time.Millisecond)
		defer cancel()
		d, err := askers[0].Allow(hurried, daily.Name, light[0])
		c.Require(!d.Allowed && err != nil, "a caller that cannot wait got %v, %v; want a refusal", d.Source, err)

		c.Delay(0, 0)
		time.Sleep(2 * time.Second)
		c.requireCharged(daily, map[string]int{light[0]: 6})
	})
}
