package integration

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func customerPlanBy(source string) string {
	return strings.Replace(customerPlan, "[attr:customer]", "["+source+"]\n  protect: true", 1)
}

func TestAGivenKeyKeepsItsQuotaWhenAFunctionIsAdded(t *testing.T) {
	for source, values := range map[string]struct{ sent, normal string }{
		"lower(attr:customer)": {"Big", "big"},
		"trim(attr:customer)":  {"big ", "big"},
	} {
		t.Run(source, func(t *testing.T) {
			runPlans(t, 3, customerPlanBy("attr:customer"), func(t *testing.T, c *planCluster) {
				ctx := t.Context()
				n := c.first()
				full := "attr:customer=" + values.sent
				wantLeft(t, n, byWorker(values.sent, 10), 90)
				wantLeft(t, n, byWorker(values.normal, 50), 50)
				c.deploy(customerPlanBy(source))

				wantLeft(t, n, byWorker(values.sent, 1), 89)
				wantLeft(t, n, byWorker(full, 1), 88)
				wantLeft(t, n, byMiddleware(values.sent, 1), 87)
				wantValue(t, "the rest in a batch", n.CheckAll(ctx, []policy.Request{byWorker(values.sent, 1)})[0].Decision.Remaining, 86)
				wantValue(t, "the rest in a peek", testkit.Value(n.Peek(ctx, "plan", values.sent)).Remaining, 86)

				targets := []policy.Target{
					{Policy: "plan", Key: values.sent},
					{Policy: "plan", Key: full},
					{Policy: "plan", Attributes: byMiddleware(values.sent, 0).Attributes},
				}
				for i, target := range targets {
					want := int64(85 - i)
					wantValue(t, "the rest after an adjustment", testkit.Value(n.Adjust(ctx, policy.Adjustment{Target: target, Cost: 1})).Remaining, want)
					wantValue(t, "the rest in a lookup", testkit.Value(n.PeekTarget(ctx, target)).Decision.Remaining, want)
				}
				wantLeft(t, n, byWorker(values.sent, 83), 0)
				c.check(byWorker(values.sent, 1), false)
				wantListed(t, n, policy.UsageQuery{}, values.sent+":100? "+values.normal+":50?")

				testkit.Value(n.ResetTarget(ctx, policy.Target{Policy: "plan", Key: values.sent, Limit: "month"}))
				wantLeft(t, n, byWorker(values.sent, 1), 99)
				wantLeft(t, n, byWorker(values.normal, 1), 98)
			})
		})
	}
}

func TestAFormerKeyEndsWithItsPeriod(t *testing.T) {
	hourly := func(source string) string {
		return strings.Replace(customerPlanBy(source), "100/month", "100/h, align: first", 1)
	}
	runPlans(t, 1, hourly("attr:customer"), func(t *testing.T, c *planCluster) {
		n := c.first()
		wantLeft(t, n, byWorker("Big", 10), 90)
		c.deploy(hourly("lower(attr:customer)"))
		time.Sleep(time.Hour + time.Minute)

		testkit.Value(n.Adjust(t.Context(), policy.Adjustment{Target: policy.Target{Policy: "plan", Key: "Big"}, Cost: 5}))
		wantLeft(t, n, byWorker("big", 1), 94)
		wantLeft(t, n, byWorker("Big", 1), 93)
	})
}

func TestAFunctionIsAddedWhileSpellingsHaveSeparateCounts(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, customerPlan, func(t *testing.T, c *planCluster) {
		n := c.first()
		restoreSeparateCounts(c, customerPlan, bothSpellings(t, "Early", "Late"))
		wantLeft(t, n, byWorker("Early", 1), 92)
		c.deploy(customerPlanBy("lower(attr:customer)"))

		wantLeft(t, n, byWorker("Early", 1), 91)
		wantLeft(t, n, byWorker("Late", 1), 92)
		wantLeft(t, n, byWorker("attr:customer=Late", 1), 91)
		wantLeft(t, n, byMiddleware("Late", 1), 90)
		wantLeft(t, c.Nodes()[1], byWorker("Late", 1), 89) // each node looks at the other spellings once
		wantListed(t, n, policy.UsageQuery{}, "Early:9? Late:11?")
	})
}

func TestAnOperatorFindsAnAddressThatStandsInForTheKey(t *testing.T) {
	const policies = `
- name: plan
  key: [attr:team]
  limits: [{algorithm: fixed_window, rate: 10/h, align: first}]
`
	runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
		ctx := t.Context()
		n := c.first()
		for _, address := range []string{"192.0.2.1", "2001:db8::1"} {
			from := policy.Request{Policy: "plan", Attributes: policy.Values{IP: netip.MustParseAddr(address)}, Cost: 10}
			target := policy.Target{Policy: "plan", Key: address}
			c.check(from, true)
			c.check(from, false)

			found := testkit.Value(n.PeekTarget(ctx, target))
			if found.NotFound || found.Decision.Remaining != 0 {
				t.Errorf("a peek at %s gives %+v", address, found)
			}
			for _, name := range []string{"plan", ""} {
				report := testkit.Value(n.Why(ctx, policy.Target{Policy: name, Key: address}))
				if len(report.Policies) != 1 || len(report.Policies[0].Denials) == 0 || report.Policies[0].Counters.Decision.Allowed {
					t.Errorf("the report on %s is %+v", address, report)
				}
			}

			// For whatever charges, the address alone is still the name of a team.
			testkit.Value(n.Adjust(ctx, policy.Adjustment{Target: target, Cost: 2}))
			wantLeft(t, n, byWorker(address, 1), 7)

			testkit.Value(n.ResetTarget(ctx, target))
			c.check(from, true)
			wantLeft(t, n, byWorker(address, 1), 9)
		}
	})
}

func TestOnlyAPricedZeroStatesThatACheckIsFree(t *testing.T) {
	const policies = `
- name: plan
  limits: [{name: budget, algorithm: quota, rate: 1/day, unit: usd}, {name: calls, rate: 99/h}]
  prices: {per: 1M, sets: [{name: m, costs: {input: 1, output: 2}}]}
`
	runPlans(t, 1, policies, func(t *testing.T, c *planCluster) {
		with := func(costs policy.Costs) policy.Request {
			return policy.Request{Policy: "plan", Key: "k", Costs: &costs}
		}
		for _, costs := range []policy.Costs{{"typo": 0}, {"calls": 0}, {"typo": 0, "calls": 0}} {
			if _, err := c.first().Check(t.Context(), with(costs)); !errors.Is(err, policy.ErrInput) {
				t.Errorf("%v: got %v", costs, err)
			}
		}
		for _, costs := range []policy.Costs{{"input": 0}, {"input": 0, "audio": 0}, policy.Costs{}.WithAmount("usd", 0)} {
			c.check(with(costs), true)
		}
	})
}
