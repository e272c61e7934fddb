package integration

import (
	"errors"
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

const billedPolicies = `
- name: soft
  store_keys: true
  limits: [{name: month, algorithm: quota, rate: 20/month, soft: true}]
  tiers:
    by: attr:tier
    sets: [{name: pro, limits: [{name: month, algorithm: quota, rate: 100/month}]}]
- name: prepaid
  store_keys: true
  limits:
    - {name: month, algorithm: quota, rate: 20/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 500/lifetime}
  tiers:
    by: attr:tier
    sets: [{name: pro, limits: [{name: month, algorithm: quota, rate: 100/month}]}]
`

const freeTier, proTier = "", "pro"

// billedKey makes the calls of one customer through one node.
type billedKey struct {
	*planCluster
	via         *testcluster.Node
	policy, key string
}

func (k *billedKey) ask(r policy.Request) policy.Decision {
	k.t.Helper()
	r.Policy = k.policy
	r.Key = k.key
	d, err := k.via.Check(k.t.Context(), r)
	if !d.Allowed {
		k.t.Fatalf("%s: %+v is not admitted: %v", k.key, r, err)
	}
	return d
}

func (k *billedKey) use(cost int64, tier string) policy.Decision {
	return k.ask(policy.Request{Cost: cost, Tier: tier})
}

// estimate makes a check with a receipt, and returns the function that settles it.
func (k *billedKey) estimate(cost int64, tier string) (settle func(actual int64)) {
	d := k.ask(policy.Request{Cost: cost, Peek: cost == 0, Tier: tier, Receipt: true})
	return func(actual int64) { testkit.Value(k.via.Settle(k.t.Context(), d.Receipt, actual)) }
}

// adjust uses the cost as the ID, so a second call is a repeat.
func (k *billedKey) adjust(cost int64, tier string) policy.Decision {
	a := adjustmentOf(k.policy, k.key, cost, fmt.Sprint(cost))
	a.Target.Tier = tier
	return testkit.Value(k.via.Adjust(k.t.Context(), a))
}

// withOverride raises the key's quota to 100 while calls runs.
func (k *billedKey) withOverride(calls func()) {
	l := limiter.Limit{
		Name: "month", Algorithm: limiter.Quota, Count: 100, Period: 30 * 24 * time.Hour, Soft: true,
		Align: limiter.AlignCalendar, Calendar: limiter.Month,
	}
	testkit.Value(k.via.SetOverride(k.policy, k.key, policy.Override{Limits: []limiter.Limit{l}}, time.Second))
	calls()
	time.Sleep(2 * time.Second)
}

// wantBill compares the key's rows, each as name=used/limit+excess.
func (k *billedKey) wantBill(want string) []policy.UsageRow {
	k.t.Helper()
	page := testkit.Value(k.first().ListUsage(k.t.Context(), policy.UsageQuery{Policy: k.policy, Key: k.key}))
	var rows []string
	for _, r := range page.Rows {
		rows = append(rows, fmt.Sprintf("%s=%d/%d+%d", r.Name, r.Used, r.Limit, r.Excess))
	}
	slices.Sort(rows)
	if got := strings.Join(rows, " "); got != want {
		k.t.Errorf("%s: billed %q, want %q", k.key, got, want)
	}
	return page.Rows
}

type billedCase struct {
	name, want string
	events     func(k *billedKey)
}

// runBilled plays each case for a key of its own. The bills must also outlast the crash of a node.
func runBilled(t *testing.T, policyName string, cases []billedCase) {
	runPlans(t, 3, billedPolicies, func(_ *testing.T, c *planCluster) {
		var keys []*billedKey
		for _, each := range cases {
			k := &billedKey{c, c.first(), policyName, each.name}
			each.events(k)
			k.wantBill(each.want)
			keys = append(keys, k)
		}
		c.Kill(c.first().Name())
		time.Sleep(3 * time.Second)
		for i, k := range keys {
			k.wantBill(cases[i].want)
		}
	})
}

func TestCoveredUsageNeverBecomesExcess(t *testing.T) {
	runBilled(t, "soft", []billedCase{
		{"checks without a cost", "month=90/100+0", func(k *billedKey) {
			k.estimate(0, freeTier)(10)
			k.estimate(0, proTier)(80)
		}},
		{"such checks, settled in reverse", "month=90/100+0", func(k *billedKey) {
			settleFirst := k.estimate(0, freeTier)
			k.estimate(0, proTier)(80)
			settleFirst(10)
		}},
		{"a credit after an override", "month=75/20+0", func(k *billedKey) {
			k.withOverride(func() { k.use(80, freeTier) })
			k.adjust(-5, freeTier)
		}},
		{"a call after an override", "month=81/20+1", func(k *billedKey) {
			k.withOverride(func() { k.use(80, freeTier) })
			k.use(1, freeTier)
		}},
		{"an import during an override", "month=60/20+0", func(k *billedKey) {
			k.use(10, freeTier)
			k.withOverride(func() { k.adjust(50, freeTier) })
		}},
		{"a downgrade", "month=81/20+1", func(k *billedKey) {
			k.use(80, proTier)
			k.use(1, freeTier)
		}},
		{"a settlement after a downgrade", "month=81/20+1", func(k *billedKey) {
			settle := k.estimate(5, proTier)
			k.use(1, freeTier)
			settle(80)
		}},
		{"a refunded estimate", "month=100/20+80", func(k *billedKey) {
			k.estimate(100, proTier)(0)
			k.use(100, freeTier)
		}},
		{"an estimate that is refunded late", "month=100/20+80", func(k *billedKey) {
			settle := k.estimate(100, proTier)
			k.use(100, freeTier)
			settle(0)
		}},
		{"an adjustment that claims a tier", "month=31/20+11", func(k *billedKey) {
			k.use(30, freeTier)
			k.adjust(1, proTier)
		}},
		{"a new plan with every call", "month=80/20+30", func(k *billedKey) {
			for range 40 {
				k.use(1, proTier)
				k.use(1, freeTier)
			}
		}},
	})
}

// A raise that ends within the period covers the calls during it, whether or not one follows.
func TestAShortRaiseLeavesEarlierExcess(t *testing.T) {
	raised := func(k *billedKey, o policy.Override, lasts time.Duration, calls func()) {
		testkit.Value(k.via.SetOverride(k.policy, k.key, o, lasts))
		calls()
		time.Sleep(2 * time.Second)
	}
	runBilled(t, "soft", []billedCase{
		{"no call after an override", "month=62/20+41", func(k *billedKey) {
			k.use(61, freeTier)
			k.withOverride(func() { k.use(1, freeTier) })
		}},
		{"a call after an override", "month=63/20+42", func(k *billedKey) {
			k.use(61, freeTier)
			k.withOverride(func() { k.use(1, freeTier) })
			k.use(1, freeTier)
		}},
		{"a settled call during a raise", "month=66/20+41", func(k *billedKey) {
			k.use(61, freeTier)
			raised(k, raiseOf("month", 80), time.Second, func() { k.estimate(0, freeTier)(5) })
		}},
		{"calls beyond a raise", "month=40/20+10", func(k *billedKey) {
			raised(k, raiseOf("month", 10), time.Second, func() { k.use(40, freeTier) })
		}},
		{"an import during a raise", "month=60/20+0", func(k *billedKey) {
			k.use(10, freeTier)
			raised(k, raiseOf("month", 80), time.Second, func() { k.adjust(50, freeTier) })
		}},
		{"an upgrade during a raise", "month=62/100+0", func(k *billedKey) {
			k.use(61, freeTier)
			raised(k, raiseOf("month", 5), time.Second, func() { k.use(1, proTier) })
		}},
		{"a raise that outlasts the period", "month=62/100+0", func(k *billedKey) {
			k.use(61, freeTier)
			raised(k, raiseOf("month", 80), 40*24*time.Hour, func() { k.use(1, freeTier) })
		}},
	})
}

func TestCreditsFollowFromThePeriodsTotal(t *testing.T) {
	runBilled(t, "prepaid", []billedCase{
		{"a subtraction before a refund", "month=7/20+0", func(k *billedKey) {
			k.use(20, freeTier)
			settle := k.estimate(30, freeTier)
			k.adjust(-15, freeTier)
			settle(2)
		}},
		{"a settlement after an upgrade", "month=75/100+0", func(k *billedKey) {
			settle := k.estimate(5, freeTier)
			k.use(30, proTier)
			settle(45)
		}},
		{"parallel estimates", "month=5/20+0", func(k *billedKey) {
			settleFirst := k.estimate(20, freeTier)
			settleSecond := k.estimate(20, freeTier)
			settleFirst(2)
			settleSecond(3)
		}},
		{"changes of plan", "credits=11/500+0 month=50/20+0", func(k *billedKey) {
			k.use(30, freeTier)
			k.estimate(40, proTier)(30)
			k.use(1, freeTier)
		}},
		{"usage after a subtraction", "month=10/20+0", func(k *billedKey) {
			settle := k.estimate(30, freeTier)
			wantValue(k.t, "applied", k.adjust(-50, freeTier).Cost, -30)
			k.use(10, freeTier)
			settle(2)
		}},
		{"a restore after credits came back", "month=20/20+0", func(k *billedKey) {
			settle := k.estimate(20, freeTier)
			k.use(20, freeTier)
			file := backUp(k.t, k.via)
			settle(0)
			restore(k.t, k.via, file)
		}},
	})
}

func TestRestoreUndoesNoSubtractionOrErasure(t *testing.T) {
	runBilled(t, "soft", []billedCase{
		{"a subtraction", "month=30/100+0", func(k *billedKey) {
			k.use(80, proTier)
			file := backUp(k.t, k.via)
			k.adjust(-50, freeTier)
			restore(k.t, k.via, file)
			k.adjust(-50, freeTier)
		}},
		{"a subtraction of everything", "", func(k *billedKey) {
			k.use(80, proTier)
			file := backUp(k.t, k.via)
			k.adjust(-80, freeTier)
			restore(k.t, k.via, file)
		}},
		{"a subtraction and a reset", "month=31/20+0", func(k *billedKey) {
			k.use(80, proTier)
			k.use(1, freeTier)
			file := backUp(k.t, k.via)
			k.adjust(-50, freeTier)
			testkit.Value(resetByName(k.t.Context(), k.via, k.policy, k.key))
			k.wantBill("")
			restore(k.t, k.via, file)
			restore(k.t, k.via, file)
		}},
		{"an erasure", "month=81/100+0", func(k *billedKey) {
			k.use(80, proTier)
			file := backUp(k.t, k.via)
			testkit.Value(k.via.Erase(k.t.Context(), policy.Target{Policy: k.policy, Key: k.key}))
			k.wantBill("")
			restore(k.t, k.via, file)
			wantValue(k.t, "key after the restore", k.wantBill("month=80/100+0")[0].Key, "")
			k.use(1, proTier)
			wantValue(k.t, "key after a new check", k.wantBill("month=81/100+0")[0].Key, k.key)
		}},
	})
}

func TestUsageOfASharePrecedesWhatCameLater(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, billedPolicies, func(t *testing.T, c *planCluster) {
		key := func(name string) *billedKey { return &billedKey{c, c.Node("n3"), "soft", name} }
		upgraded := key("upgraded")
		downgraded := key("downgraded")
		credited := key("credited")
		unseen := key("unseen")
		upgraded.use(10, freeTier)
		credited.use(5, proTier)

		c.Cut([]string{"n1", "n2"}, []string{"n3"})
		time.Sleep(3 * time.Second)
		for _, k := range []*billedKey{upgraded, downgraded, credited, unseen} {
			if source := k.use(80, proTier).Source; source.Whole() {
				t.Fatalf("%s was decided by %v, want a share", k.key, source)
			}
			k.via = c.Node("n1")
		}
		c.Kill("n3")
		c.Heal()
		time.Sleep(3 * time.Second)

		downgraded.use(1, freeTier)
		wantValue(t, "applied at once", credited.adjust(-50, freeTier).Cost, -5)
		_, err := c.Node("n1").Adjust(t.Context(), adjustmentOf("soft", "unseen", -50, "-50"))
		if err == nil || errors.Is(err, policy.ErrInput) {
			t.Errorf("subtracting from a key that only the share knows: got %v, want an error that allows a repeat", err)
		}

		c.Restart("n3")
		time.Sleep(10 * time.Second)
		unseen.adjust(-50, freeTier)
		upgraded.wantBill("month=90/100+0")
		downgraded.wantBill("month=81/20+1")
		credited.wantBill("month=35/100+0")
		unseen.wantBill("month=30/100+0")
	})
}

func TestThresholdEventHasItsPeriodAfterAChangeOfTheBillingDay(t *testing.T) {
	runPlans(t, 3, adjustedPolicies, func(t *testing.T, c *planCluster) {
		_, other := c.stranger("plan", "attr:customer=acme")
		for _, day := range []string{"20", "10"} {
			testkit.Value(other.Check(t.Context(), policy.Request{Policy: "plan", Attributes: customerWith("acme", "day", day), Cost: 400}))
		}
		time.Sleep(5 * time.Second)
		event := c.wantEvents("plan 80%: 800")[0]
		wantValue(t, "period", minuteOf(event.PeriodStart)+" to "+minuteOf(event.PeriodEnd), "Dec 20 00:00 to Jan 20 00:00")
	})
}

func TestThresholdEventOfAShortPeriodHasItsStart(t *testing.T) {
	const daily = `
- name: plan
  limits: [{algorithm: quota, rate: 10/day, cycle_from: "attr:since", notify_at: [80%]}]
`
	runPlans(t, 3, daily, func(t *testing.T, c *planCluster) {
		_, other := c.stranger("plan", "acme")
		check := func(cost int64, since time.Time) {
			values := policy.Values{Attrs: map[string]string{"since": since.Format(time.RFC3339)}}
			testkit.Value(other.Check(t.Context(), policy.Request{Policy: "plan", Key: "acme", Attributes: values, Cost: cost}))
		}
		start := time.Now().UTC().Truncate(time.Second).Add(3 * time.Second)
		end := start.Add(time.Hour)
		check(1, start)
		time.Sleep(4 * time.Second)
		check(8, end)

		time.Sleep(3 * time.Second)
		if e := c.wantEvents("plan 80%: 8")[0]; !e.PeriodStart.Equal(start) || !e.PeriodEnd.Equal(end) {
			t.Errorf("the period is from %v to %v, want %v to %v", e.PeriodStart, e.PeriodEnd, start, end)
		}
	})
}
