package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const raisedPolicies = `
- name: api
  limits:
    - {name: rate, algorithm: token_bucket, rate: 50/s}
    - {name: month, algorithm: quota, rate: 10/month, count_from: attr:plan, max_count: 100}
  tiers:
    by: attr:tier
    sets:
      - {name: pro, limits: [{name: rate, algorithm: token_bucket, rate: 1000/s}]}
      - {name: staff, unlimited: true}
  overrides:
    - {key: partner, limits: [{name: rate, rate: 700/s}]}
    - {key: job, unlimited: true}
    - {key: thief, blocked: true}
`

// wantCapacities compares the count and the capacity of each limit that r meets, as in "50:50 10:10".
func (c *planCluster) wantCapacities(r policy.Request, want string) {
	c.t.Helper()
	r.Policy = "api"
	r.Peek = true
	var got []string
	for _, l := range testkit.Value(c.first().Check(c.t.Context(), r)).Limits {
		got = append(got, fmt.Sprintf("%d:%d", l.Limit, l.Capacity))
	}
	if strings.Join(got, " ") != want {
		c.t.Errorf("%+v has %q, want %q", r, got, want)
	}
}

func wantWarning(t *testing.T, set policy.RuntimeOverride, want string) {
	t.Helper()
	if len(set.Warnings) != 1 || !strings.Contains(set.Warnings[0], want) {
		t.Errorf("warnings %q, want one with %q", set.Warnings, want)
	}
}

func TestARaiseAddsToWhatTheKeyHas(t *testing.T) {
	runPlans(t, 1, raisedPolicies, func(t *testing.T, c *planCluster) {
		n := c.first().Node
		override(t, n, "k", raiseOf("month", 1), time.Hour)
		c.wantCapacities(policy.Request{Key: "k"}, "50:50 11:11")
		c.wantCapacities(policy.Request{Key: "k", Attributes: visitor{plan: "50"}}, "50:50 51:51")
		c.wantCapacities(policy.Request{Key: "k", Attributes: visitor{plan: "11"}}, "50:50 12:12")
		c.wantCapacities(policy.Request{Key: "k", Attributes: visitor{plan: "500"}}, "50:50 101:101")
		c.wantCapacities(policy.Request{Key: "k", Tier: "staff"}, "")

		counts := map[string]int64{"month": 50}
		peeked := testkit.Value(n.PeekTarget(t.Context(), policy.Target{Policy: "api", Key: "k", Tier: "pro", Counts: &counts}))
		if got := peeked.Decision.Limits[1].Limit; got != 51 {
			t.Errorf("a lookup finds a count of %d, want 51", got)
		}

		override(t, n, "k", raiseOf("rate", 5), 0)
		c.wantCapacities(policy.Request{Key: "k", Tier: "pro"}, "1005:1005 11:11")
		override(t, n, "partner", raiseOf("rate", 5), 0)
		c.wantCapacities(policy.Request{Key: "partner"}, "705:705 10:10")
		wantWarning(t, override(t, n, "job", raiseOf("rate", 5), 0), "unlimited")
		c.wantCapacities(policy.Request{Key: "job"}, "")
		wantWarning(t, override(t, n, "thief", raiseOf("rate", 5), 0), "does not lift a block")
		c.check(policy.Request{Policy: "api", Key: "thief"}, false)

		time.Sleep(time.Hour + time.Second)
		c.wantCapacities(policy.Request{Key: "k", Attributes: visitor{plan: "50"}}, "55:55 50:50")
	})
}

func TestOnlyTheBurstChanges(t *testing.T) {
	runPlans(t, 1, raisedPolicies, func(t *testing.T, c *planCluster) {
		n := c.first().Node
		burst := policy.Override{Changes: []policy.LimitChange{{Name: "rate", Burst: 2000}}}
		contract := burstOf(300)
		contract.Name = "rate"
		override(t, n, "contract", withLimits(contract), 0)
		for _, key := range []string{"k", "partner", "contract", "contract"} {
			override(t, n, key, burst, 0)
		}
		c.wantCapacities(policy.Request{Key: "k"}, "50:2000 10:10")
		c.wantCapacities(policy.Request{Key: "k", Tier: "pro"}, "1000:2000 10:10")
		c.wantCapacities(policy.Request{Key: "partner"}, "700:2000 10:10")
		c.wantCapacities(policy.Request{Key: "contract"}, "300:2000 10:10")
		if got := len(n.Overrides()); got != 4 {
			t.Errorf("%d overrides, want 4: a second burst replaces the first", got)
		}
	})
}

// Two nodes accept a purchase each before they hear of the other's.
func TestRaisesAddUpUnlessTheyShareAnID(t *testing.T) {
	runPlans(t, 3, raisedPolicies, func(t *testing.T, c *planCluster) {
		order := raiseOf("month", 50)
		order.ID = "order-7"
		for _, n := range c.Nodes()[:2] {
			override(t, n.Node, "twice", raiseOf("month", 50), 0)
			override(t, n.Node, "retried", order, 0)
		}
		time.Sleep(reach)
		override(t, c.Nodes()[2].Node, "retried", order, 0)
		time.Sleep(reach)
		c.wantCapacities(policy.Request{Key: "twice"}, "50:50 110:110")
		c.wantCapacities(policy.Request{Key: "retried"}, "50:50 60:60")

		file := backUp(t, c.first())
		testkit.Value(c.first().RemoveOverride("api", "twice"))
		for range 2 {
			restore(t, c.first(), file)
		}
		transitions["restart"](c)
		c.wantCapacities(policy.Request{Key: "twice"}, "50:50 110:110")
	})
}

func TestInvalidChangesAreRefused(t *testing.T) {
	runPlans(t, 1, raisedPolicies, func(t *testing.T, c *planCluster) {
		for name, changes := range map[string][]policy.LimitChange{
			"no name":             {{Add: 1}},
			"unknown name":        {{Name: "week", Add: 1}},
			"nothing":             {{Name: "rate"}},
			"negative":            {{Name: "rate", Add: -1}},
			"too high":            {{Name: "rate", Add: 1 << 62}},
			"twice":               {{Name: "rate", Add: 1}, {Name: "rate", Burst: 1}},
			"currency":            {{Name: "month", Add: 1, Currency: "usd"}},
			"the burst of quotas": {{Name: "month", Burst: 5}},
		} {
			if _, err := c.first().SetOverride("api", "k", policy.Override{Changes: changes}, 0); !errors.Is(err, policy.ErrInput) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestAShortOverrideLeavesALongerOne(t *testing.T) {
	t.Parallel()
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		override(t, n, "k", withLimits(burstOf(50)), 3*time.Hour)
		override(t, n, "k", withLimits(burstOf(99)), 2*time.Hour)
		override(t, n, "k", blocked, time.Hour)
		wantWarning(t, override(t, n, "k", withLimits(dayOf(30)), time.Minute), "does not lift a block")
		for _, want := range []string{"blocked for 1h0m0s", "burst=99 day=20", "burst=50 day=20", "burst=10 day=20"} {
			wantLimitsOf(t, time.Now().String(), n, "k", want)
			time.Sleep(time.Hour + time.Second)
		}
	}, burstAndDay())
}

func TestLayersAreBounded(t *testing.T) {
	t.Parallel()
	n := alone(t, burstAndDay())
	for i := range int64(50) {
		override(t, n, "job", withLimits(burstOf(100+i)), time.Duration(100-i)*time.Hour)
	}
	wantLimitsOf(t, "after ever shorter overrides", n, "job", "burst=149 day=20")

	for range 32 {
		override(t, n, "k", raiseOf("day", 1), 0)
	}
	if _, err := n.SetOverride("api", "k", raiseOf("day", 1), 0); !errors.Is(err, policy.ErrInput) {
		t.Errorf("one raise too many: %v", err)
	}
	wantLimitsOf(t, "after too many raises", n, "k", "burst=10 day=52")
}

func TestOnePolicyLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	other := burstAndDay()
	other.Name = "other"
	n := alone(t, burstAndDay(), other)
	for i := range cluster.MaxOverrides / 2 {
		override(t, n, fmt.Sprint("k", i), blocked, 0)
	}
	if _, err := n.SetOverride("api", "one more", blocked, 0); !errors.Is(err, cluster.ErrOverridesFull) {
		t.Errorf("one more: %v", err)
	}
	override(t, n, "k0", unlimited, 0)
	testkit.Value(n.SetOverride("other", "k", raiseOf("day", 5), time.Hour))
	testkit.Must(t, n.ResetPolicy("other"))
}

func TestListedOverridesShowStoredKeys(t *testing.T) {
	const policies = `
- {name: plan, key: [attr:customer], store_keys: true, limits: [{algorithm: quota, rate: 10/month}]}
- {name: secret, limits: [{algorithm: quota, rate: 10/month}]}
`
	runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
		n := c.first()
		wantKeys := func(want map[string]string) {
			t.Helper()
			time.Sleep(reach)
			other := c.Nodes()[2]
			list := other.ListOverrides(t.Context(), func(string) bool { return true })
			for _, o := range list {
				if o.Key != want[o.Override.Note] {
					t.Errorf("%q has the key %q, want %q", o.Override.Note, o.Key, want[o.Override.Note])
				}
			}
			if len(list) != 4 {
				t.Errorf("%d overrides, want 4", len(list))
			}
		}
		set := func(policyName, key, note string, o policy.Override) {
			o.Note = note
			testkit.Value(n.SetOverride(policyName, key, o, 0))
		}

		c.check(policy.Request{Policy: "plan", Key: "beta"}, true)
		row := testkit.Value(n.ListUsage(t.Context(), policy.UsageQuery{Policy: "plan"})).Rows[0]
		set("plan", row.Fingerprint.String(), "by fingerprint", blocked)
		set("plan", "acme", "unused", blocked)
		set("plan", "attr:customer=acme", "layer", raiseOf("", 5))
		set("secret", "acme", "not stored", blocked)
		wantKeys(map[string]string{"by fingerprint": "beta", "unused": "acme", "layer": "acme"})

		for _, key := range []string{"acme", "beta"} {
			if !testkit.Value(n.Erase(t.Context(), policy.Target{Policy: "plan", Key: key})) {
				t.Errorf("%s was not found", key)
			}
		}
		wantKeys(nil)
		c.check(policy.Request{Policy: "plan", Key: "acme"}, false)
	})
}
