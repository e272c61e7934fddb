package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const bannedPolicies = `
- {name: quota, cooldown: {for: [1h, 1d]}, limits: [{name: month, algorithm: quota, rate: 10/month}]}
- {name: memory, cooldown: {for: [1h, 1d]}, limits: [{name: month, algorithm: quota, rate: 10/lifetime, durable: false}]}
- name: mixed
  cooldown: {for: [1h, 1d]}
  limits:
    - {name: rate, algorithm: token_bucket, rate: 100/day}
    - {name: month, algorithm: quota, rate: 10/month}
`

func TestAResetEndsABanAndKeepsTheUsage(t *testing.T) {
	runPlans(t, 3, bannedPolicies, func(t *testing.T, c *planCluster) {
		for _, name := range []string{"quota", "memory", "mixed"} {
			_, other := c.stranger(name, "k")
			call := policy.Request{Policy: name, Key: "k"}
			c.check(policy.Request{Policy: name, Key: "k", Cost: 10}, true)
			c.check(call, false)

			wantWarning(t, testkit.Value(other.SetOverride(name, "k", raiseOf("month", 2), 0)), "banned for another 1h0m0s")
			time.Sleep(reach)
			c.check(call, false)

			after := testkit.Value(other.ResetTarget(t.Context(), policy.Target{Policy: name, Key: "k", KeepUsage: true}))
			if !after.Decision.Allowed || after.Decision.Remaining != 2 || len(after.Kept) != 1 {
				t.Errorf("%s after the reset: %+v", name, after)
			}
		}

		// The replicas have ended the bans too, and have forgotten the offenses.
		owner, _ := c.stranger("quota", "k")
		c.Kill(owner)
		time.Sleep(5 * time.Second)
		for _, name := range []string{"quota", "memory", "mixed"} {
			c.check(policy.Request{Policy: name, Key: "k", Cost: 2}, true)
			c.check(policy.Request{Policy: name, Key: "k"}, false)
			wantWarning(t, testkit.Value(c.first().SetOverride(name, "k", raiseOf("month", 1), 0)), "banned for another 1h0m0s")
		}
	})
}

func TestAResetEndsThePauseOfAQuota(t *testing.T) {
	runPlans(t, 3, bannedPolicies, func(t *testing.T, c *planCluster) {
		n := c.first()
		call := policy.Request{Policy: "quota", Key: "k"}
		c.check(call, true)
		testkit.Value(n.Pause(t.Context(), call, time.Minute))
		wantWarning(t, testkit.Value(n.SetOverride("quota", "k", raiseOf("month", 1), 0)), "paused for another 1m0s")
		if d := testkit.Value(n.Reset(t.Context(), "quota", "k")); !d.Allowed || d.Remaining != 10 {
			t.Errorf("after the reset: %+v", d)
		}
		if _, err := n.Reset(t.Context(), "quota", "k"); !errors.Is(err, policy.ErrInput) {
			t.Errorf("a reset that has nothing to end: %v", err)
		}
	})
}

func TestKeepUsageStopsOnlyTheResetOfDurableUsage(t *testing.T) {
	runPlans(t, 1, bannedPolicies, func(t *testing.T, c *planCluster) {
		c.check(policy.Request{Policy: "mixed", Key: "k", Cost: 4}, true)
		target := policy.Target{Policy: "mixed", Key: "k", Limit: "month", KeepUsage: true}
		if _, err := c.first().ResetTarget(t.Context(), target); !errors.Is(err, policy.ErrDeletesUsage) {
			t.Errorf("the reset of the quota: %v", err)
		}
		target.Limit = "rate"
		c.wantBalances(testkit.Value(c.first().ResetTarget(t.Context(), target)).Decision, 100, 6)
	})
}
