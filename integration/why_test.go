package integration

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// expectDenials compares the policies of a key's report, and their denials, with want.
func expectDenials(t *testing.T, n *testcluster.Node, key, want string) policy.KeyReport {
	t.Helper()
	report := testkit.Value(n.Why(t.Context(), policy.Target{Key: key}))
	var got string
	for _, s := range report.Policies {
		got += s.Policy
		for _, d := range s.Denials {
			got += fmt.Sprintf(" [%d %s %s %v]", d.Count, d.Reason, d.Limit, d.Source)
		}
	}
	if got != want {
		t.Fatalf("the report has %q, want %q: %+v", got, want, report)
	}
	return report
}

func TestWhyMergesAndErasesTheDenialsOfAllMembers(t *testing.T) {
	runPlans(t, 2, loginPolicy, func(t *testing.T, c *planCluster) {
		client := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		c.Await(time.Minute, "sessions", c.Connected)
		admin := c.Node("n2")
		began := time.Now()
		limitLogin(t, c.Node("n1"), "5/min;7/day").admits(5)
		route := limitLogin(t, client, "5/min;7/day")
		route.admits(0)
		time.Sleep(12 * time.Minute)
		route.admits(2)

		const want = "inline:login [18 limit day owner] [35 limit minute owner]"
		report := expectDenials(t, admin, "192.0.2.1", want)
		if report.Policies[0].Counters.Decision.Allowed || report.HistorySince.After(began) || len(report.Missing) > 0 {
			t.Errorf("the report is %+v", report)
		}
		expectDenials(t, client, report.Policies[0].Fingerprint.String(), want)
		expectDenials(t, admin, "192.0.2.2", "")

		testkit.Value(admin.Erase(t.Context(), policy.Target{Policy: "login", Key: "192.0.2.1"}))
		expectDenials(t, admin, "192.0.2.1", want)
		testkit.Value(admin.Erase(t.Context(), policy.Target{Policy: "inline:login", Key: "192.0.2.1"}))
		expectDenials(t, admin, "192.0.2.1", "")
	})
}

func TestWhyAtEveryNodeExplainsTheLastDeniedCall(t *testing.T) {
	const policies = `
- name: api
  limits:
    - {name: rate, algorithm: token_bucket, rate: 1000/day}
    - {name: budget, algorithm: quota, rate: 10/month, unit: usd}
`
	runPlans(t, 3, policies, func(t *testing.T, c *planCluster) {
		c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		c.Await(time.Minute, "sessions", c.Connected)
		admits := func(n *testcluster.Node, key string, dollars int64) bool {
			costs := policy.Costs{}.WithAmount("usd", policy.Amount(dollars*1_000_000))
			return testkit.Value(n.Check(t.Context(), policy.Request{Policy: "api", Key: key, Cost: 300, Costs: &costs})).Allowed
		}

		for i, denying := range c.Nodes() {
			key := "acme" + strconv.Itoa(i)
			for range 3 {
				admits(c.first(), key, 3)
			}
			admits(c.first(), key, 7)
			time.Sleep(time.Millisecond)
			admits(denying, key, 3)
			admits(denying, key, 3) // from its cache, if it has one

			want := []policy.Remedy{{Action: "raise", Limit: "budget", Add: "3", Rate: "13/month"}, {Action: "reset", Limit: "rate"}}
			for _, asked := range c.Nodes() {
				s := testkit.Value(asked.Why(t.Context(), policy.Target{Key: key})).Policies[0]
				limits := s.DeniedCall.Limits
				hasCosts := limits[0].Cost == 300 && limits[1].Cost == 3_000_000 && limits[1].Remaining == 1_000_000
				if s.Counters.Decision.Allowed || !hasCosts || !slices.Equal(s.Remedies, want) {
					t.Errorf("denied at %s, asked at %s: %+v, with %+v", denying.Name(), asked.Name(), s, limits)
				}
			}
		}
	})
}

func TestWhyWithManyNamesAndHungOwners(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, "\n- {name: api, on_unreachable: deny, limits: [{algorithm: sliding_log, rate: 3/min}]}\n", func(t *testing.T, c *planCluster) {
		_, n := c.stranger("api", "ana")
		for i := range 1000 {
			limit := limiter.PerMinute(5).WithName(fmt.Sprint("invented", i))
			testkit.Value(n.Check(t.Context(), policy.Request{Limit: &limit, Key: "other", Isolated: true}))
		}
		began := time.Now()
		if report := expectDenials(t, n, "ana", ""); time.Since(began) > time.Second/2 || report.Unread > 0 {
			t.Errorf("after %v: %+v", time.Since(began), report)
		}

		for _, other := range c.Nodes() {
			if other != n { // with a majority, a standby would answer
				c.Pause(other.Name())
				defer c.Resume(other.Name())
			}
		}
		n.Check(t.Context(), policy.Request{Policy: "api", Key: "ana"})
		began = time.Now()
		report := expectDenials(t, n, "ana", "api [1 unavailable  fail_closed]")
		if len(report.Missing) != 2 || report.Unread == 0 || time.Since(began) >= 5*time.Second {
			t.Errorf("after %v: %+v", time.Since(began), report)
		}
	})
}

// Only a key's owner knows that it is full, and only the asking node may have cached a denial.
func TestWhyAtEveryNodeSeesAFullOwnerAndItsResetApplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := []limiter.Limit{
			{Name: "rate", Algorithm: limiter.SlidingLog, Count: 2, Period: time.Hour},
			{Name: "bill", Algorithm: limiter.Quota, Count: 9, Period: 24 * time.Hour, Durable: true},
		}
		c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{{Name: "api", Limits: limits}}, MaxKeys: 64, Disks: true})
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Start(name, testcluster.NodeOptions{})
		}
		c.Await(time.Minute, "agreement", c.Agree)
		time.Sleep(5 * time.Second)
		check := func(n *testcluster.Node, key string) policy.Decision {
			d, _ := n.Check(t.Context(), policy.Request{Policy: "api", Key: key}) // a full owner is an error too
			return d
		}

		check(c.Node("n1"), "acme")
		for _, n := range c.Nodes() {
			check(n, "acme")
			if check(n, "acme").Allowed {
				t.Fatal("the rate has not denied")
			}
			testkit.Value(n.ResetTarget(t.Context(), policy.Target{Policy: "api", Key: "acme", Limit: "rate"}))
			if !check(n, "acme").Allowed {
				t.Errorf("%s still denies after the reset", n.Name())
			}
		}
		if d := check(c.Node("n1"), "acme"); d.Limits[1].Remaining != 1 {
			t.Errorf("8 calls were served, but %d of 9 are left", d.Limits[1].Remaining)
		}

		refused := 0
		for i := range 400 {
			n := c.Nodes()[i%3]
			key := strconv.Itoa(i)
			verdict := testkit.Value(n.Why(t.Context(), policy.Target{Policy: "api", Key: key})).Policies[0].Counters.Decision
			d := check(n, key)
			if verdict.Allowed != d.Allowed || verdict.Cause != d.Cause {
				t.Fatalf("key %d: why has %+v, the check %+v", i, verdict, d)
			}
			if !d.Allowed {
				refused++
			}
		}
		if refused == 0 {
			t.Error("no table was full")
		}
	})
}
