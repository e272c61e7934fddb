package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Without a cycle, a quarter of this policy ends one minute after virtual time starts.
const cyclePolicies = `
- name: plan
  key: [attr:customer]
  limits: [{algorithm: quota, rate: 100/quarter, soft: true, starts_at: "00:01", cycle_from: "attr:since", notify_at: [50%]}]
  tiers:
    by: attr:tier
    sets: [{name: yearly, limits: [{algorithm: quota, rate: 1000/year}]}]
`

const (
	sinceMay = "1998-05-31T09:30:15Z"
	// mayQuarter is the period of sinceMay in which virtual time starts.
	mayQuarter = "1999-11-30 09:30:15 to 2000-02-29 09:30:15"
)

func cycleCall(since string, cost int64) policy.Request {
	return policy.Request{Policy: "plan", Attributes: customerWith("acme", "since", since), Cost: cost}
}

func cycleSpan(start, end time.Time) string {
	return start.UTC().Format(time.DateTime) + " to " + end.UTC().Format(time.DateTime)
}

// wantCycleRows compares the periods of a customer, oldest first, each as "START to END: USED".
func (c *planCluster) wantCycleRows(customer string, want ...string) {
	c.t.Helper()
	page, err := c.first().ListUsage(c.t.Context(), policy.UsageQuery{Policy: "plan", Key: customer})
	testkit.Must(c.t, err)
	var got []string
	for _, r := range page.Rows {
		got = append(got, fmt.Sprintf("%s: %d", cycleSpan(r.Start, r.End), r.Used))
	}
	slices.Sort(got)
	wantValue(c.t, "periods", strings.Join(got, ", "), strings.Join(want, ", "))
}

func TestCycleHoldsThroughForwardingAndACrash(t *testing.T) {
	runPlans(t, 2, cyclePolicies, func(t *testing.T, c *planCluster) {
		_, other := c.stranger("plan", "attr:customer=acme")
		r := cycleCall(sinceMay, 0)
		r.Costs = &policy.Costs{"requests": 0} // so that the settlement opens the period
		r.Receipt = true
		d := testkit.Value(other.Check(t.Context(), r))
		testkit.Value(other.SettleCosts(t.Context(), d.Receipt, policy.Costs{"requests": 60}))
		time.Sleep(time.Second)
		event := c.wantEvents("plan 50%: 60")[0]
		wantValue(t, "the event's period", cycleSpan(event.PeriodStart, event.PeriodEnd), mayQuarter)

		crashAll(c.Cluster)
		c.wantCycleRows("acme", mayQuarter+": 60")
	})
}

func TestCycleHoldsThroughAShare(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, cyclePolicies, func(t *testing.T, c *planCluster) {
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(3 * time.Second)
		d, err := c.Node("n1").Check(t.Context(), cycleCall(sinceMay, 7))
		if !d.Allowed || d.Source.Whole() {
			t.Fatalf("not admitted from a share: %+v, %v", d, err)
		}
		c.Heal()
		time.Sleep(15 * time.Second)
		c.wantCycleRows("acme", mayQuarter+": 7")
	})
}

func TestCycleAppliesToTiersAndOverrides(t *testing.T) {
	runPlans(t, 1, cyclePolicies, func(_ *testing.T, c *planCluster) {
		overrideQuota(c.first(), "raised", policy.LimitSpec{Rate: "500/quarter"})
		overrideQuota(c.first(), "monthly", policy.LimitSpec{Rate: "500/month"})
		overrideQuota(c.first(), "fixed", policy.LimitSpec{Rate: "500/quarter", Anchor: new(int64(10))})
		for name, period := range map[string]string{
			"yearly":  "1999-05-31 09:30:15 to 2000-05-31 09:30:15",
			"raised":  mayQuarter,
			"monthly": "1999-12-31 09:30:15 to 2000-01-31 09:30:15",
			"fixed":   "1999-10-10 00:01:00 to 2000-01-10 00:01:00",
		} {
			c.check(policy.Request{Policy: "plan", Attributes: customerWith(name, "since", sinceMay, "tier", name)}, true)
			c.wantCycleRows(name, period+": 1")
		}
	})
}

// overrideQuota overrides one quota of the policy plan.
func overrideQuota(n *testcluster.Node, key string, spec policy.LimitSpec) policy.RuntimeOverride {
	spec.Algorithm = "quota"
	o := policy.Override{Limits: []limiter.Limit{testkit.Value(spec.Limit())}}
	return testkit.Value(n.SetOverride("plan", key, o, 0))
}

func TestAdjustmentOpensTheNextPeriodOfACycle(t *testing.T) {
	runPlans(t, 1, cyclePolicies, func(t *testing.T, c *planCluster) {
		r := cycleCall("1999-04-01T00:00:25Z", 10)
		r.Receipt = true
		d := c.check(r, true)
		time.Sleep(25 * time.Second)
		c.adjustLeaves(adjustmentOf("plan", "acme", 3, ""), 97)
		testkit.Value(c.first().Settle(t.Context(), d.Receipt, 12))
		c.wantCycleRows("acme", "1999-10-01 00:00:25 to 2000-01-01 00:00:25: 12", "2000-01-01 00:00:25 to 2000-04-01 00:00:25: 3")
	})
}

func TestAddingACycleKeepsTheOpenPeriod(t *testing.T) {
	before := strings.Replace(cyclePolicies, `cycle_from: "attr:since", `, "", 1)
	runPlans(t, 1, before, func(t *testing.T, c *planCluster) {
		c.check(cycleCall(sinceMay, 10), true)
		testkit.Must(t, c.first().SetPolicies(parsePolicies(t, cyclePolicies)))
		c.wantBalances(c.check(cycleCall(sinceMay, 5), true), 85)

		time.Sleep(time.Minute)
		c.wantBalances(c.check(cycleCall(sinceMay, 2), true), 98)
		c.wantCycleRows("acme", "1999-10-01 00:01:00 to 2000-01-01 00:01:00: 15", "2000-01-01 00:01:00 to 2000-02-29 09:30:15: 2")
	})
}
