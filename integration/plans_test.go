package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// setCount overrides the count of a policy's last limit for the key acme.
func (c *planCluster) setCount(policyName string, count int64) {
	limits := testkit.Value(c.first().Policies().Policy(policyName)).Limits
	last := slices.Clone(limits[len(limits)-1:])
	last[0].Count = count
	setOverride(c.t, c.first(), policy.Target{Policy: policyName, Key: "acme"}, withLimits(last...), 0)
}

func TestPlansSurvive(t *testing.T) {
	t.Parallel()
	for name, transition := range transitions {
		t.Run(name, func(t *testing.T) {
			if name != "failover" && name != "backup" {
				testkit.FullOnly(t)
			}
			runPlans(t, 3, billingPolicies, func(t *testing.T, c *planCluster) {
				c.setCount("llm", 300_000_000)
				c.setCount("weekly", 200)
				c.check(llmCall("acme", 1_000_000_001, 0), true) // $150.00000015
				open := c.check(llmCall("acme", 700, 0), true)   // $0.000105
				c.check(includedCall("15", 100_007), true)
				c.check(costing("credits", 4999), true)
				c.check(costing("weekly", 20), true)
				c.wantEvents("budget 50%: 150000001, credits 80%: 4999, included 100%: 100007, weekly 10%: 20")
				time.Sleep(time.Second)

				transition(c)

				d := c.check(includedCall("20", 1), true)
				wantValue(t, "excess", d.Excess, 8)
				wantValue(t, "end of the month", minuteOf(time.Now().Add(d.ResetAfter)), "Jan 15 00:00")
				d = c.check(costing("weekly", 1), true)
				wantValue(t, "images", d.Remaining, 179)
				wantValue(t, "end of the week", minuteOf(time.Now().Add(d.ResetAfter)), "Jan 4 09:00")
				c.check(costing("credits", 1), true)
				wantValue(t, "wait for credits", c.check(costing("credits", 1), false).RetryAfter, limiter.Never)
				c.wantEvents("")

				for range 2 { // the repeat changes nothing
					wantValue(t, "budget", c.settle(open, policy.Costs{"output_tokens": 150_000_000}).Remaining, 59_999_894) // $90 more
				}
				c.setCount("credits", 10_000)
				wantValue(t, "credits after a top-up", c.check(costing("credits", 3000), true).Remaining, 2000)
				c.wantEvents("budget 80%: 240000106, credits 80%: 8000")
			})
		})
	}
}

func TestSoftLimitAdmitsAndCountsWhileCutOff(t *testing.T) {
	runPlans(t, 3, billingPolicies, func(t *testing.T, c *planCluster) {
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(5 * time.Second)
		for range 3 {
			if d, err := c.first().Check(t.Context(), includedCall("1", 50_000)); !d.Allowed || d.Source != limiter.SourceShare {
				t.Fatalf("%+v, %v", d, err)
			}
		}
		c.wantEvents("")
		c.Heal()
		time.Sleep(30 * time.Second)
		wantValue(t, "excess", c.check(includedCall("1", 1), true).Excess, 50_001)
		wantValue(t, "excess in a lookup", testkit.Value(c.first().Usage(t.Context(), "included", "acme")).Limits[0].Excess, 50_001)
		c.wantEvents("included 100%: 100000") // from the reconciled call that crossed it
	})
}

func TestLowTierWithASmallerBurstLeavesRoomForTheHighTier(t *testing.T) {
	const text = `
- name: backend
  key: [global]
  limits: [{algorithm: token_bucket, rate: 100/s, burst: 100}]
  tiers: {by: "attr:priority", sets: [{name: low, limits: [{algorithm: token_bucket, rate: 100/s, burst: 80}]}]}
`
	runPlans(t, 3, text, func(t *testing.T, c *planCluster) {
		admitted := make(map[string]int)
		send := func(i int, priority string) {
			r := policy.Request{Attributes: policy.Values{Attrs: map[string]string{"priority": priority}}}
			if testkit.Value(c.Nodes()[i%3].Check(t.Context(), r)).Allowed {
				admitted[priority]++
			}
		}
		for i := range 2500 { // 500 low and 50 high calls a second, for 5 s
			send(i, "low")
			if i%10 == 9 {
				send(i, "")
			}
			time.Sleep(2 * time.Millisecond)
		}
		// The low tier gets at most its burst and the 250 tokens that the high tier leaves.
		if admitted[""] != 250 || admitted["low"] < 250 || admitted["low"] > 331 {
			t.Errorf("admitted %v", admitted)
		}
	})
}
