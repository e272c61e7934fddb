package integration

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const spillingPolicies = `
- name: plan
  key: [attr:customer]
  on_unreachable: share
  limits:
    - {name: monthly, algorithm: quota, rate: 90/month, spill_to: credits, notify_at: [100%]}
    - {name: credits, counter: prepaid, algorithm: quota, rate: 0/lifetime, notify_at: [50%]}
  tiers:
    by: attr:tier
    sets: [{name: pro, limits: [{name: monthly, algorithm: quota, rate: 900/month}]}, {name: staff, unlimited: true}]
`

// topUp sets the credits of acme, for an hour.
func (c *planCluster) topUp(credits int64) {
	l := limiter.Limit{
		Name: "credits", Algorithm: limiter.Quota, Count: credits, Period: limiter.MaxPeriod,
		Align: limiter.AlignCalendar, Calendar: limiter.Lifetime,
	}
	testkit.Value(c.first().SetOverride("plan", "acme", policy.Override{Limits: []limiter.Limit{l}}, time.Hour))
	time.Sleep(time.Second)
}

func TestSpillUsesTheAllowanceThenCredits(t *testing.T) {
	runPlans(t, 3, spillingPolicies, func(t *testing.T, c *planCluster) {
		wantValue(t, "remaining without credits", c.check(costing("plan", 60), true).Remaining, 30)
		wantValue(t, "wait for too much", c.check(costing("plan", 91), false).RetryAfter, limiter.Never)

		c.topUp(200)
		owner, other := c.stranger("plan", "acme")
		straddling := policy.Request{Policy: "plan", Key: "acme", Cost: 140, ID: "a", Receipt: true}
		d := testkit.Value(other.Check(t.Context(), straddling))
		c.wantBalances(d, 0, 90)
		wantValue(t, "remaining", d.Remaining, 90)
		c.wantEvents("credits 50%: 110, monthly 100%: 90")
		wait := c.check(costing("plan", 91), false).RetryAfter
		wantValue(t, "retry", minuteOf(time.Now().Add(wait)), "Feb 1 00:00")

		c.Kill(owner)
		time.Sleep(3 * time.Second)
		c.wantBalances(c.check(straddling, true), 0, 90)
		c.wantBalances(testkit.Value(c.first().Settle(t.Context(), d.Receipt, 20)), 10, 200)
		c.wantBalances(testkit.Value(resetByName(t.Context(), c.first(), "plan", "acme")), 90, 200)
	})
}

func TestSpillOfAnAdjustmentFollowsTheTier(t *testing.T) {
	runPlans(t, 1, spillingPolicies, func(t *testing.T, c *planCluster) {
		c.topUp(200)
		a := adjustmentOf("plan", "acme", 500, "")
		c.adjustRefuses(a, "tier")
		a.Target.Tier = "pro"
		c.adjustLeaves(a, 400, 200)
		c.adjustLeaves(adjustmentOf("plan", "acme", 450, ""), 0, 150)
		c.topUp(300)
		c.adjustLeaves(policy.Adjustment{Target: a.Target, Costs: policy.Costs{"monthly": -5, "credits": 0}}, 5, 250)
		c.adjustLeaves(adjustmentOf("plan", "acme", -70, ""), 25, 300)

		// After a downgrade, a check charges only the credits.
		c.wantBalances(c.check(policy.Request{Policy: "plan", Attributes: customerWith("acme")}, true), -785, 299)
		c.adjustLeaves(adjustmentOf("plan", "acme", 9, ""), -785, 290)

		d := c.check(policy.Request{Policy: "plan", Attributes: customerWith("acme", "tier", "staff"), Cost: 5000}, true)
		wantValue(t, "credits in an unlimited tier", d.Limits[1].Remaining, 290)
	})
}

func TestSpillFromAShare(t *testing.T) {
	runPlans(t, 3, spillingPolicies, func(t *testing.T, c *planCluster) {
		c.topUp(60)
		_, apart := c.stranger("plan", "acme")
		testkit.Value(apart.Check(t.Context(), costing("plan", 80)))
		for _, n := range c.Nodes() {
			if n != apart {
				c.Cut([]string{apart.Name()}, []string{n.Name()})
			}
		}
		time.Sleep(3 * time.Second)

		// The node has the 10 units that are left of the allowance, and a third of the credits.
		var receipts []string
		for range 8 {
			if d, _ := apart.Check(t.Context(), policy.Request{Policy: "plan", Key: "acme", Cost: 6, Receipt: true}); d.Allowed {
				receipts = append(receipts, d.Receipt)
			}
		}
		if len(receipts) != 5 {
			t.Fatalf("the share has admitted %d calls, want 5", len(receipts))
		}
		c.wantBalances(testkit.Value(apart.Settle(t.Context(), receipts[0], 8)), 0, 0)
		c.Heal()
		time.Sleep(8 * time.Second)
		c.wantBalances(c.check(costing("plan", 1), true), 0, 37)
	})
}

func TestSpillOfMoneyBesideAnotherPolicy(t *testing.T) {
	const policies = `
- name: budget
  key: [attr:customer]
  limits:
    - {name: daily, algorithm: quota, rate: 1/day, unit: usd, spill_to: monthly}
    - {name: monthly, algorithm: quota, rate: 2/month, unit: usd, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 3/lifetime, unit: usd}
    - {name: rate, algorithm: token_bucket, rate: 100/day}
- name: seat
  key: [attr:user]
  limits: [{algorithm: quota, rate: 3/month}]
`
	runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
		request := func(user int) policy.Request {
			return policy.Request{Attributes: customerWith("acme", "user", fmt.Sprint(user)), Costs: new(policy.Costs{}.WithAmount("usd", 4e5))}
		}
		var admitted atomic.Int64
		burst := func(users int) {
			var callers sync.WaitGroup
			for i := range 5 * users {
				callers.Go(func() {
					if d, _ := c.Nodes()[i%3].Check(t.Context(), request(i/5)); d.Allowed {
						admitted.Add(1)
					}
				})
			}
			callers.Wait()
		}
		burst(2) // the seats deny
		wantValue(t, "admitted", admitted.Load(), 6)
		c.wantBalances(c.check(request(100), true), 0, 2e5, 3e6, 93, 2)
		burst(8) // the budget denies
		wantValue(t, "admitted", admitted.Load(), 14)
		c.wantBalances(c.check(request(100), false), 0, 0, 0, 85, 2)
	})
}

func TestSpillWithACooldownOrOverage(t *testing.T) {
	const policies = `
- name: cooling
  cooldown: 1h
  limits:
    - {name: monthly, algorithm: quota, rate: 10/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 10/lifetime}
- name: overage
  limits:
    - {name: monthly, algorithm: quota, rate: 10/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 10/lifetime, soft: true}
`
	runPlans(t, 1, policies, func(t *testing.T, c *planCluster) {
		c.check(costing("cooling", 18), true)
		c.check(costing("cooling", 5), false)
		wantValue(t, "wait", c.check(costing("cooling", 1), false).RetryAfter.Round(time.Minute), time.Hour)
		c.adjustLeaves(adjustmentOf("cooling", "acme", -3, ""), 0, 5)
		c.check(costing("cooling", 5), true)

		d := c.check(costing("overage", 27), true)
		c.wantBalances(d, 0, -7)
		wantValue(t, "excess", d.Excess, 7)
	})
}
