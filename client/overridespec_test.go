package client_test

import (
	"testing"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestOverrideKeepsSoftUnlessExplicit(t *testing.T) {
	t.Parallel()
	spec := policy.LimitSpec{Name: "month", Algorithm: "quota", Rate: "5/month", Durable: new(false)}
	hard := testkit.Value(spec.Limit())
	soft := hard
	soft.Soft = true
	node, api := startAPI(t, policy.Policy{
		Name: "api", Limits: []limiter.Limit{hard},
		Tiers: policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{soft}}}},
	})
	c := connect(t, client.Options{Token: adminToken}, serve(t, api))
	for name, set := range map[string]func(policy.Override) (policy.RuntimeOverride, error){
		"node": func(o policy.Override) (policy.RuntimeOverride, error) { return node.SetOverride("api", "k", o, 0) },
		"client": func(o policy.Override) (policy.RuntimeOverride, error) {
			return c.SetOverride(t.Context(), "api", "k", o, 0)
		},
	} {
		for _, explicit := range [][]string{nil, {"soft"}, {"soft", "anchor", "burst", "starts_at", "timezone", "unit"}} {
			o := policy.Override{Limits: []limiter.Limit{hard}, Explicit: map[string][]string{"month": explicit}}
			for range 2 { // the result means the same when it is set again
				o = testkit.Value(set(o)).Override
				d, err := node.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Tier: "pro", Cost: 6})
				if err != nil || d.Allowed != (explicit == nil) {
					t.Errorf("%s, explicit %v: %+v, %v", name, explicit, d, err)
				}
			}
		}
	}
}
