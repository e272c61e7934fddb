package integration

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const tieredPlan = `
- name: plan
  key: [attr:user]
  limits:
    - {name: daily, algorithm: quota, rate: 1/day, count_from: "attr:daily", max_count: 5}
    - {name: quarterly, algorithm: quota, rate: 2/quarter, anchor_from: "attr:day"}
  tiers: {by: "attr:plan", sets: [{name: staff, unlimited: true}]}
  overrides:
    - {key: blocked, blocked: true}
    - {key: capped, limits: [{name: quarterly, algorithm: quota, rate: 3/quarter}]}
`

func tieredCall(user, tier string) policy.Request {
	return policy.Request{Policy: "plan", Attributes: policy.Values{Attrs: map[string]string{"user": user, "plan": tier, "day": "2025-01-15"}}}
}

func TestUnlimitedTier(t *testing.T) {
	runPlans(t, 2, tieredPlan, func(t *testing.T, c *planCluster) {
		layer := withLimits(testkit.Value((&policy.LimitSpec{Name: "quarterly", Algorithm: "quota", Rate: "3/quarter"}).Limit()))
		layer.Layer = true
		setOverride(t, c.first(), policy.Target{Policy: "plan", Key: "layered"}, layer, time.Hour)
		for range 3 {
			c.check(policy.Request{Policy: "plan", Key: "ann", Tier: "staff"}, true)
			for _, user := range []string{"ann", "capped", "layered"} {
				c.check(tieredCall(user, "staff"), true)
			}
		}
		c.check(tieredCall("blocked", "staff"), false)
		c.check(tieredCall("capped", "staff"), false)
		if wait := c.check(tieredCall("layered", "staff"), false).RetryAfter; wait <= 0 || wait > time.Hour {
			t.Errorf("the wait is %v, although the key is unlimited again in an hour", wait)
		}

		wantValue(t, "counted", c.modelCounts("plan", "ann"), "0 0")
		wantValue(t, "counted under an override", c.modelCounts("plan", "capped"), "0 3")
		for user, limits := range map[string]int{"ann": 0, "capped": 1} {
			counters := testkit.Value(c.first().PeekTarget(t.Context(), policy.Target{Policy: "plan", Key: user, Tier: "staff"}))
			wantValue(t, "limits of "+user, len(counters.Decision.Limits), limits)
		}
		c.check(tieredCall("ann", "unknown"), true)
		c.check(tieredCall("ann", "unknown"), false)
	})
}

func TestQuarterEndsOnTheBillingDay(t *testing.T) {
	runPlans(t, 1, tieredPlan, func(t *testing.T, c *planCluster) {
		left := c.check(tieredCall("capped", ""), true).Limits[1].ResetAfter
		if end := time.Now().Add(left).UTC().Round(time.Minute); end.Day() != 15 || end.Month()%3 != 1 {
			t.Errorf("the quarter ends at %v", end)
		}
	})
}

func TestSpillToReachesTiersAndOverrides(t *testing.T) {
	set := parsePolicies(t, `
- name: plan
  limits:
    - {name: allowance, algorithm: quota, rate: 1/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 5/lifetime}
  tiers: {by: "attr:plan", sets: [{name: pro, limits: [{name: allowance, algorithm: quota, rate: 2/month}]}]}
  overrides: [{key: vip, limits: [{name: allowance, algorithm: quota, rate: 3/month}]}]
`)
	live := withLimits(testkit.Value((&policy.LimitSpec{Name: "allowance", Algorithm: "quota", Rate: "4/month"}).Limit()))
	compiled := map[string]*policy.CompiledOverride{"live": testkit.Value(set.CompileOverride("plan", &live))}
	options := policy.MatchOptions{Override: func(_, key string) *policy.CompiledOverride { return compiled[key] }}
	for key, count := range map[string]int64{"ann": 2, "vip": 3, "live": 4} {
		applied := testkit.Value(set.Apply(nil, &policy.Request{Policy: "plan", Key: key, Tier: "pro"}, options))
		spec := applied[0].Plan.Policy().Specs()[0]
		wantValue(t, key+", count", *spec.Count, count)
		wantValue(t, key+", spill_to", spec.Get("spill_to"), "credits")
	}
}
