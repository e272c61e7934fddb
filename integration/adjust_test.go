package integration

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const bucketPolicy = `
- name: bucket
  limits: [{algorithm: token_bucket, rate: 1/day, burst: 1000}]
`

const adjustedPolicies = bucketPolicy + `
- name: plan
  key: [attr:customer]
  store_keys: true
  limits: [{algorithm: quota, rate: 1000/month, anchor_from: "attr:day", notify_at: [80%]}]
  tiers:
    by: attr:tier
    sets:
      - {name: pro, limits: [{algorithm: quota, rate: 10000/month}]}
      - {name: trial, limits: [{algorithm: quota, rate: 100/day}]}
- name: all
  limits:
    - {name: token, algorithm: token_bucket, rate: 100/day}
    - {name: leaky, algorithm: leaky_bucket, rate: 100/day, burst: 99}
    - {name: fixed, algorithm: fixed_window, rate: 100/day}
    - {name: sliding, algorithm: sliding_window, rate: 100/day}
    - {name: log, algorithm: sliding_log, rate: 100/day}
    - {name: quota, algorithm: quota, rate: 100/quarter}
    - {name: slots, algorithm: concurrency, count: 3}
  overrides: [{key: banned, blocked: true}, {key: staff, unlimited: true}]
- name: llm
  key: [attr:customer]
  limits:
    - {name: requests, algorithm: quota, rate: 100/month}
    - {name: budget, algorithm: quota, rate: 10/month, unit: usd}
  prices:
    by: attr:model
    per: 1M
    sets: [{name: small, costs: {input_tokens: 1, output_tokens: 4, requests: 100}}]
  overrides: [{key: banned, blocked: true}]
`

// customerWith returns the attributes of a customer, followed by pairs of a name and a value.
func customerWith(name string, pairs ...string) policy.Values {
	attrs := map[string]string{"customer": name}
	for i := 0; i < len(pairs); i += 2 {
		attrs[pairs[i]] = pairs[i+1]
	}
	return policy.Values{Attrs: attrs}
}

func adjustmentOf(policyName, key string, cost int64, id string) policy.Adjustment {
	return policy.Adjustment{Target: policy.Target{Policy: policyName, Key: key}, Cost: cost, ID: id}
}

// adjustLeaves makes an adjustment, and compares what each limit has left.
func (c *planCluster) adjustLeaves(a policy.Adjustment, remaining ...int64) policy.Decision {
	c.t.Helper()
	d, err := c.first().Adjust(c.t.Context(), a)
	if err != nil || !d.Allowed {
		c.t.Fatalf("%+v: got %+v, %v", a, d, err)
	}
	c.wantBalances(d, remaining...)
	return d
}

// wantBalances compares what each limit has left. An excess is negative.
func (c *planCluster) wantBalances(d policy.Decision, want ...int64) {
	c.t.Helper()
	var got []int64
	for _, l := range d.Limits {
		got = append(got, l.Remaining-l.Excess)
	}
	wantValue(c.t, "remaining", fmt.Sprint(got), fmt.Sprint(want))
}

func (c *planCluster) adjustRefuses(a policy.Adjustment, field string) {
	c.t.Helper()
	_, err := c.first().Adjust(c.t.Context(), a)
	if input, ok := errors.AsType[*policy.InputError](err); !ok || input.Field != field {
		c.t.Errorf("%+v: got %v, want an error of %s", a, err, field)
	}
}

func TestAdjustChangesEveryAlgorithmAndIsNeverDenied(t *testing.T) {
	runPlans(t, 1, adjustedPolicies, func(t *testing.T, c *planCluster) {
		testkit.Value(c.first().Pause(t.Context(), policy.Request{Policy: "all", Key: "paused"}, time.Hour))
		for _, key := range []string{"acme", "banned", "paused"} {
			c.adjustLeaves(adjustmentOf("all", key, 130, ""), 0, 0, -30, 0, 0, -30, 3)
			c.adjustLeaves(adjustmentOf("all", key, 10, ""), 0, 0, -40, 0, 0, -40, 3)
			c.adjustLeaves(adjustmentOf("all", key, -100, ""), 60, 60, 60, 60, 60, 60, 3)
			c.adjustLeaves(adjustmentOf("all", key, -500, ""), 100, 100, 100, 100, 100, 100, 3)
			named := adjustmentOf("all", key, 0, "")
			named.Costs = policy.Costs{"log": 7, "quota": 9}
			c.adjustLeaves(named, 100, 100, 100, 100, 93, 91, 3)
		}
		wantValue(t, "source", c.adjustLeaves(adjustmentOf("all", "staff", 5, "")).Source, limiter.SourceNone)
	})
}

func TestAdjustPricesOnlyWhatItIsGiven(t *testing.T) {
	runPlans(t, 1, adjustedPolicies, func(_ *testing.T, c *planCluster) {
		for _, name := range []string{"acme", "banned"} {
			target := policy.Target{Policy: "llm", Attributes: customerWith(name, "model", "small")}
			c.adjustLeaves(policy.Adjustment{Target: target, Costs: policy.Costs{"output_tokens": 1e6}}, 100, 6e6)
			c.adjustLeaves(policy.Adjustment{Target: target, Costs: policy.Costs{"input_tokens": 1e6, "output_tokens": -5e5}}, 100, 7e6)
			byKey := adjustmentOf("llm", name, 2, "")
			byKey.Costs = policy.Costs{}.WithAmount("usd", -1e6)
			c.adjustLeaves(byKey, 98, 8e6)
		}

		target := policy.Target{Policy: "llm", Key: "acme"}
		for field, costs := range map[string]policy.Costs{
			"cost":             nil,
			"costs.typo":       {"typo": -1},
			"costs.requests":   {"requests": math.MinInt64},
			"amounts.eur":      policy.Costs{}.WithAmount("eur", -1),
			"attributes.model": {"input_tokens": -1},
		} {
			c.adjustRefuses(policy.Adjustment{Target: target, Costs: costs}, field)
		}
		c.adjustRefuses(policy.Adjustment{Target: target, Cost: -1, Costs: policy.Costs{"requests": -1}}, "costs")
		c.adjustRefuses(adjustmentOf("llm", "acme", math.MinInt64, ""), "cost")
		c.adjustRefuses(adjustmentOf("llm", "", 1, ""), "key")
		c.adjustRefuses(adjustmentOf("nothing", "acme", 1, ""), "policy")
	})
}

func TestAdjustFindsTheCounterInUse(t *testing.T) {
	runPlans(t, 3, adjustedPolicies, func(t *testing.T, c *planCluster) {
		built := func(name string, cost int64) policy.Decision {
			return c.check(policy.Request{Policy: "plan", Attributes: customerWith(name), Cost: cost}, true)
		}
		built("acme", 700)
		c.adjustLeaves(adjustmentOf("plan", "acme", -500, "ticket-81"), 800)
		fingerprint := testkit.Value(c.first().Fingerprint("plan", "attr:customer=acme"))
		c.adjustLeaves(adjustmentOf("plan", fingerprint, -500, "ticket-81"), 800)
		c.adjustLeaves(adjustmentOf("plan", fingerprint, -50, ""), 850)

		// Both spellings are one counter.
		built("both", 30)
		c.check(policy.Request{Policy: "plan", Key: "both", Cost: 20}, true)
		c.adjustLeaves(adjustmentOf("plan", "both", -20, "a"), 970)
		c.adjustLeaves(adjustmentOf("plan", "both", -20, "a"), 970)
		c.wantBalances(built("both", 1), 969)

		c.adjustLeaves(adjustmentOf("plan", "new", 40, ""), 960)
		for _, key := range []string{"acme", "new"} {
			rows := testkit.Value(c.first().ListUsage(t.Context(), policy.UsageQuery{Policy: "plan", Key: key})).Rows
			if len(rows) != 1 || rows[0].Key != key {
				t.Errorf("the usage of %s: %+v", key, rows)
			}
		}
		c.wantBalances(built("new", 1), 959)

		c.check(policy.Request{Policy: "plan", Attributes: customerWith("tester", "tier", "trial"), Cost: 60}, true)
		c.adjustLeaves(adjustmentOf("plan", "tester", -10, ""), 50)
	})
}

func TestAdjustKeepsTheTierAndTheBillingDay(t *testing.T) {
	runPlans(t, 1, adjustedPolicies, func(t *testing.T, c *planCluster) {
		pro := func(name string) policy.Request {
			return policy.Request{Policy: "plan", Attributes: customerWith(name, "tier", "pro", "day", "2")}
		}
		c.check(pro("acme"), true)
		c.adjustLeaves(adjustmentOf("plan", "acme", -1, ""), 10000)
		d := c.adjustLeaves(adjustmentOf("plan", "acme", 900, ""), 9100)
		wantValue(t, "end", minuteOf(time.Now().Add(d.ResetAfter)), "Jan 2 00:00")
		c.wantEvents("")
		c.adjustLeaves(adjustmentOf("plan", "acme", 7200, ""), 1900)
		c.wantEvents("plan 80%: 8100")

		// Nothing says which tier a new key is in, until its first check.
		c.adjustLeaves(adjustmentOf("plan", "new", 900, ""), 100)
		c.adjustLeaves(adjustmentOf("plan", "new", 7300, ""), -7200)
		c.wantEvents("")
		c.check(pro("new"), true)
		c.wantEvents("plan 80%: 8201")
	})
}

func TestAdjustIDSurvives(t *testing.T) {
	for _, name := range []string{"crash", "backup"} {
		t.Run(name, func(t *testing.T) {
			runPlans(t, 1, adjustedPolicies, func(t *testing.T, c *planCluster) {
				for _, policyName := range []string{"plan", "bucket"} {
					c.check(costing(policyName, 700), true)
					c.adjustLeaves(adjustmentOf(policyName, "acme", -500, "a"), 800)
				}
				transitions[name](c)
				c.adjustLeaves(adjustmentOf("plan", "acme", -500, "a"), 800)
				before := c.check(costing("bucket", 100), true).Remaining // a crash or a backup loses a bucket
				d := c.adjustLeaves(adjustmentOf("bucket", "acme", -500, "a"), before)
				wantValue(t, "repeated", d.Repeated, true)
				c.adjustRefuses(adjustmentOf("plan", "acme", -501, "a"), "id")
			})
		})
	}
}

// Owners fail while adjustments are on their way, and return with the counts from before.
func TestAdjustCountsOnceThroughAFailover(t *testing.T) {
	const keys, rounds = 8, 12
	faults := map[string]func(c *planCluster){
		"stall": func(c *planCluster) {
			c.Pause("n3")
			time.Sleep(3 * time.Second)
			c.Resume("n3")
		},
		"crash": func(c *planCluster) {
			c.Kill("n3")
			time.Sleep(3 * time.Second)
			c.Restart("n3")
		},
	}
	for name, fault := range faults {
		for policyName, policies := range map[string]string{"plan": adjustedPolicies, "bucket": bucketPolicy} {
			t.Run(name+"/"+policyName, func(t *testing.T) {
				if name == "stall" || policyName == "bucket" {
					testkit.FullOnly(t)
				}
				runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
					n := c.Node("n1").Node
					for key := range keys {
						c.adjustLeaves(adjustmentOf(policyName, fmt.Sprint(key), 700, ""), 300)
					}
					c.Delay(time.Millisecond, 3*time.Millisecond)
					var timer callTimer
					var callers sync.WaitGroup
					for i := range keys * rounds {
						callers.Go(func() {
							time.Sleep(time.Duration(i) * time.Millisecond / 2)
							defer timer.record(time.Now())
							a := adjustmentOf(policyName, fmt.Sprint(i%keys), -10, fmt.Sprint(i))
							_, err := n.Adjust(t.Context(), a)
							for attempt := 0; err != nil && attempt < 10; attempt++ {
								time.Sleep(200 * time.Millisecond)
								_, err = n.Adjust(t.Context(), a)
							}
							if err != nil {
								t.Error(err)
							}
						})
					}
					time.Sleep(35 * time.Millisecond)
					fault(c)
					callers.Wait()
					timer.wantDelay(t, 20*time.Millisecond)
					time.Sleep(5 * time.Second)
					for key := range keys {
						c.adjustLeaves(adjustmentOf(policyName, fmt.Sprint(key), -10, fmt.Sprint(key)), 300+10*rounds)
					}
				}, func(o *testcluster.Options) { o.Disks = policyName == "plan" })
			})
		}
	}
}

func TestAdjustEndsCachedDenials(t *testing.T) {
	runPlans(t, 3, bucketPolicy, func(t *testing.T, c *planCluster) {
		c.check(costing("bucket", 1000), true)
		admits := func(n *testcluster.Node) bool {
			return testkit.Value(n.Check(t.Context(), costing("bucket", 1))).Allowed
		}
		for i := range 30 {
			wantValue(t, "before", admits(c.Nodes()[i%3]), false)
		}
		_, other := c.stranger("bucket", "acme")
		testkit.Value(other.Adjust(t.Context(), adjustmentOf("bucket", "acme", -500, "")))
		wantValue(t, "at the adjusting node", admits(other), true)
		time.Sleep(time.Second)
		for _, n := range c.Nodes() {
			wantValue(t, "after a second", admits(n), true)
		}
	}, func(o *testcluster.Options) { o.Disks = false })
}
