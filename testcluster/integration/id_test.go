package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A repeat gets the same lease and receipt at any node, although the limits are used up.
func TestRepeatWithID(t *testing.T) {
	t.Parallel()
	slot := limiter.Limit{Name: "slot", Algorithm: limiter.Concurrency, Count: 1, Period: time.Hour}
	units := limiter.Limit{Name: "units", Algorithm: limiter.SlidingLog, Count: 3, Period: time.Hour}
	for name, fault := range map[string]func(*testcluster.Cluster, string){
		"healthy": func(*testcluster.Cluster, string) {}, "failover": (*testcluster.Cluster).Kill, "handoff": (*testcluster.Cluster).Stop,
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
				n1, n3 := c.Node("n1").Node, c.Node("n3").Node
				var repeats []func()
				for _, r := range []policy.Request{{Policy: "api"}, {Attributes: visitor{}}} {
					r.Key, r.ID, r.Cost, r.Receipt = keyOf(t, n1, "api", "n2"), "job-1", 3, true
					if r.Policy == "" {
						r.Key += "/both"
					}
					first, err := n1.Grant(t.Context(), r)
					if err != nil || !first.Decision.Allowed || first.Decision.Repeated {
						t.Fatalf("first call: %+v, %v", first, err)
					}
					repeats = append(repeats, func() {
						again, err := n3.Grant(t.Context(), r)
						if err != nil || !again.Decision.Repeated || again.Token != first.Token || again.Decision.Receipt != first.Decision.Receipt {
							t.Fatalf("repeat: %+v, %v\nfirst: %+v", again, err, first)
						}
						other := r
						other.Cost = 2
						if _, err := n3.Grant(t.Context(), other); !errors.Is(err, policy.ErrInput) {
							t.Errorf("another cost: %v", err)
						}
						if _, err := n3.Settle(t.Context(), again.Decision.Receipt, 0); err != nil {
							t.Fatal(err)
						}
						if released, err := n3.Release(t.Context(), again.Token); !released {
							t.Fatalf("not released: %v", err)
						}
						if late, err := n1.Grant(t.Context(), r); !late.Decision.Repeated {
							t.Errorf("repeat after the release: %+v, %v", late, err)
						}
						other.ID, other.Cost = "job-2", 3
						if next, err := n1.Grant(t.Context(), other); !next.Decision.Allowed || next.Decision.Repeated {
							t.Errorf("the slot and the units are not free: %+v, %v", next, err)
						}
					})
				}
				time.Sleep(time.Second)
				fault(c, "n2")
				time.Sleep(2 * time.Second)
				for _, repeat := range repeats {
					repeat()
				}
			}, policy.Policy{Name: "api", Limits: []limiter.Limit{slot, units}}, policy.Policy{Name: "other", Limits: []limiter.Limit{units}})
		})
	}
}
