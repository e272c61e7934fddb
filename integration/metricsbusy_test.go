package integration

import (
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
)

// Sampling a busy caller's durations leaves the counters exact, also for a blocked key
// under several policies, which has no call of its own.
func TestBusyCallersAreCountedExactly(t *testing.T) {
	t.Parallel()
	set := policies(t,
		policy.Policy{Name: "a", Limits: []limiter.Limit{hourly(3000)}, Overrides: []policy.Override{{Key: "thief", Blocked: true}}},
		policy.Policy{Name: "b", Limits: []limiter.Limit{hourly(3000).WithName("hour")}})
	metrics := observe.New(observe.Options{Policies: set.Names()})
	node := start(t, murmurate.Options{Alone: true, Policies: set, Observer: metrics})
	for range 10_000 {
		if _, err := node.Allow(t.Context(), "b", "k"); err != nil {
			t.Fatal(err)
		}
	}
	if d, err := node.Check(t.Context(), policy.Request{Key: "thief", Attributes: visitor{}}); d.Allowed || err != nil {
		t.Fatalf("a blocked key: %+v, %v", d, err)
	}
	got := scrape(t, metrics)
	got.want(t, samples{
		`decisions_total{policy="a",result="denied",source="owner"}`:  1,
		`decisions_total{policy="b",result="allowed",source="owner"}`: 3000,
		`denials_total{limit="hour",policy="b"}`:                      7000,
	})
	if n := got["decision_duration_seconds_count"]; n < 9800 || n > 10_001 { // a sampler that is dropped loses up to 15 in 1,015
		t.Errorf("the histogram counts %v of 10,001 checks", n)
	}
}
