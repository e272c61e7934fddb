package integration

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const providerPolicies = `
- {name: fast, limits: [{algorithm: token_bucket, rate: 100k/s}]}
- {name: slots, limits: [{algorithm: concurrency, count: 2}]}
- name: paced
  limits: [{name: pace, algorithm: leaky_bucket, rate: 10/s, burst: 10}, {name: month, algorithm: quota, rate: 6/month}]
`

func TestPauseOnlyLengthensAndEndsWithAReset(t *testing.T) {
	runPlans(t, 3, providerPolicies, func(t *testing.T, c *planCluster) {
		r := costing("fast", 1)
		r.Receipt = true
		r.ID = "call"
		receipt := c.check(r, true).Receipt
		if _, err := c.first().Pause(t.Context(), r, 0); !errors.Is(err, policy.ErrInput) {
			t.Errorf("a pause of 0: %v", err)
		}
		for i, step := range [][2]time.Duration{{time.Minute, time.Minute}, {time.Second, time.Minute}, {48 * time.Hour, time.Hour}} {
			wantValue(t, "wait", testkit.Value(c.Nodes()[i].Pause(t.Context(), r, step[0])).RetryAfter.Round(time.Second), step[1])
		}
		c.check(costing("fast", 1), false)
		c.check(of("fast", "another key"), true)
		testkit.Value(c.first().Settle(t.Context(), receipt, 5))
		testkit.Value(c.first().Reset(t.Context(), "fast", "acme"))
		c.check(costing("fast", 1), true)
	})
}

func TestResetFindsAKeyThatIsOnlyPaused(t *testing.T) {
	runPlans(t, 1, providerPolicies, func(t *testing.T, c *planCluster) {
		testkit.Value(c.first().Pause(t.Context(), policy.Request{Policy: "fast", Key: "k"}, time.Minute))
		for _, want := range []bool{false, true} {
			wantValue(t, "not found", testkit.Value(c.first().ResetTarget(t.Context(), policy.Target{Policy: "fast", Key: "k"})).NotFound, want)
		}
	})
}

func TestEveryNodeWaitsForAPause(t *testing.T) {
	runPlans(t, 3, providerPolicies, func(t *testing.T, c *planCluster) {
		began := time.Now()
		var workers sync.WaitGroup
		for _, name := range []string{"fast", "slots"} {
			testkit.Value(c.first().Pause(t.Context(), costing(name, 1), 2*time.Second))
		}
		for _, n := range c.Nodes() {
			workers.Go(func() {
				testkit.Value(n.Wait(t.Context(), "fast", "acme"))
				wantValue(t, "Wait", time.Since(began).Truncate(time.Second/4), 2*time.Second)
			})
			workers.Go(func() {
				lease, _, err := n.WaitAcquire(t.Context(), costing("slots", 1))
				wantValue(t, "WaitAcquire", time.Since(began).Truncate(time.Second/4), 2*time.Second)
				release(t, testkit.Value(lease, err))
			})
		}
		workers.Wait()
	})
}

func TestPauseHoldsCallersThatSleepForTheirTurn(t *testing.T) {
	runPlans(t, 2, providerPolicies, func(t *testing.T, c *planCluster) {
		began := time.Now()
		started := make([]time.Duration, 6)
		var workers sync.WaitGroup
		for i := range started { // they use up the quota, so a second charge would fail
			workers.Go(func() {
				testkit.Value(c.first().Wait(t.Context(), "paced", "acme"))
				started[i] = time.Since(began).Round(50*time.Millisecond) / time.Millisecond
			})
		}
		time.Sleep(150 * time.Millisecond)
		testkit.Value(c.Node("n2").Pause(t.Context(), costing("paced", 1), 2*time.Second))
		workers.Wait()
		slices.Sort(started)
		if !slices.Equal(started, []time.Duration{0, 100, 2150, 2250, 2350, 2450}) {
			t.Errorf("the calls started after %d ms", started)
		}
	})
}

func TestPauseFailsIfItsOwnerIsSilent(t *testing.T) {
	runPlans(t, 3, providerPolicies, func(t *testing.T, c *planCluster) {
		defer recovery.Require(t, c.Cluster)
		owner, n := c.stranger("fast", "acme")
		c.Stall(owner, time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if d, err := n.Pause(ctx, costing("fast", 1), time.Minute); err == nil || d.Allowed {
			t.Errorf("%+v, %v", d, err)
		}
	})
}
