package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func proCall(cost int64) policy.Request {
	return policy.Request{Policy: "plan", Key: "acme", Tier: "pro", Cost: cost}
}

// The override takes its algorithm from the tier and has its own period, so no configured limit
// has its counter.
func TestOverrideOfATierSurvives(t *testing.T) {
	t.Parallel()
	const policies = `
- name: plan
  limits: [{algorithm: token_bucket, rate: 10/s}]
  tiers: {by: attr:plan, sets: [{name: pro, limits: [{algorithm: quota, rate: 20/month, soft: true}]}]}
`
	for _, name := range []string{"crash", "backup"} {
		t.Run(name, func(t *testing.T) {
			if name != "crash" {
				testkit.FullOnly(t)
			}
			runPlans(t, 2, policies, func(t *testing.T, c *planCluster) {
				var o policy.Override
				spec := policy.LimitSpec{Rate: "50/week"}
				o.AddLimit(testkit.Value(spec.LimitLike(&c.options.Policies[0].Limits[0])), &spec)
				setOverride(t, c.first(), planKey("acme"), o, 0)
				c.check(proCall(60), true)
				time.Sleep(time.Second)

				transitions[name](c)
				wantValue(t, "excess", c.check(proCall(1), true).Excess, 11)

				testkit.Value(resetByName(t.Context(), c.first(), "plan", "acme"))
				transitions["crash"](c)
				wantValue(t, "left after a reset", c.check(proCall(1), true).Remaining, 49)
			})
		})
	}
}

// In release 0.3 a tier's months began on the 1st in UTC, whatever the policy's limit said.
func TestInheritedAnchorKeepsTheStoredPeriod(t *testing.T) {
	const policies = `
- name: plan
  limits: [{algorithm: quota, rate: 10/month, anchor: 15, timezone: Asia/Tokyo}]
  tiers: {by: attr:plan, sets: [{name: pro, limits: [{algorithm: quota, rate: 20/month%s}]}]}
`
	runPlans(t, 1, fmt.Sprintf(policies, ", anchor: 1, timezone: UTC"), func(t *testing.T, c *planCluster) {
		c.check(proCall(7), true)
		c.options.Policies = parsePolicies(t, fmt.Sprintf(policies, "")).Policies()
		transitions["backup"](c)

		d := c.check(proCall(1), true)
		wantValue(t, "left", d.Remaining, 12)
		wantValue(t, "end of the stored period", minuteOf(time.Now().Add(d.ResetAfter)), "Feb 1 00:00")

		d = c.check(policy.Request{Policy: "plan", Key: "new", Tier: "pro"}, true)
		wantValue(t, "end of a new period", minuteOf(time.Now().Add(d.ResetAfter)), "Jan 14 15:00")
	})
}
