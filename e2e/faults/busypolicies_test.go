package faults

import (
	"fmt"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const fourBusyPolicies = `policies:
  - name: user
    key: [attr:user]
    limits: [{algorithm: sliding_log, rate: 100/h}]
  - name: app
    key: [attr:app]
    limits: [{algorithm: token_bucket, rate: 200/720h}]
  - name: team
    key: [attr:team]
    limits: [{algorithm: fixed_window, rate: 1000/h, align: first}]
  - name: tenant
    key: [attr:tenant]
    limits: [%s]
`

// A check of four policies needs several throttled owners within one deadline. No key is near
// its limit, so the owners admit every check, and charge it once to each policy.
func TestBusyFourPolicies(t *testing.T) {
	fourPoliciesAreExact(t, "{algorithm: sliding_window, rate: 10000/24h}")
}

func TestBusyFourPoliciesWithQuota(t *testing.T) {
	fourPoliciesAreExact(t, "{algorithm: quota, rate: 10000/year}")
}

func fourPoliciesAreExact(t *testing.T, tenantLimit string) {
	harness.Busy(t)
	const checks = 510
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: fmt.Sprintf(fourBusyPolicies, tenantLimit)})
	// The numbers of keys are primes, so that each check has another combination of keys.
	groups := []*callers{
		{name: "users", policy: "user", limit: 100, keys: c.FreshKeys(31)},
		{name: "apps", policy: "app", limit: 200, keys: c.FreshKeys(17)},
		{name: "teams", policy: "team", limit: 1000, keys: c.FreshKeys(11)},
		{name: "tenants", policy: "tenant", limit: 10000, keys: c.FreshKeys(7)},
	}
	stop := throttle(t, c.Nodes...)
	harness.Load{Interval: throttledFor / checks, Calls: checks}.Run(func(i int) {
		key := func(group int) string { return groups[group].keys[i%len(groups[group].keys)] }
		body := fmt.Sprintf(`{"attributes":{"user":%q,"app":%q,"team":%q,"tenant":%q}}`, key(0), key(1), key(2), key(3))
		a, err := harness.Check(c.Nodes[i%len(c.Nodes)].HTTP, body)
		if err != nil || !a.Allowed || !a.Exact() {
			t.Errorf("check %d: status %d from %q after %v: %v", i, a.Status, a.Source, a.Elapsed, err)
		}
		for group, g := range groups {
			g.record(key(group), a)
		}
	})
	stop()
	t.Log(groups[0])
	c.requireCharged(groups...)
}
