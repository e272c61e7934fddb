package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestUnnamedRatesHaveSeparateCounters(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		const unnamed = "inline:inline"
		ctx := t.Context()
		request := func(name, key string, count int64) policy.Request {
			l := limiter.Limit{Name: name, Algorithm: limiter.SlidingLog, Count: count, Period: time.Hour}
			return policy.Request{Key: key, Limit: &l, Isolated: true}
		}
		wantAdmitted := func(step string, r policy.Request, want int) {
			t.Helper()
			got := 0
			for i := range 120 {
				if testkit.Value(c.Nodes()[i%3].Check(ctx, r)).Allowed {
					got++
				}
			}
			if got != want {
				t.Errorf("%s: admitted %d under %d an hour, want %d", step, got, r.Limit.Count, want)
			}
		}
		n := c.Node("n1")

		wantAdmitted("with a name", request("login", "k", 100), 100)
		wantAdmitted("with the same name", request("login", "k", 5), 0)

		// These are more rates than a name can list.
		counts := []int64{100, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14}
		for _, count := range counts {
			wantAdmitted("at first", request("", "k", count), int(count))
		}
		target := policy.Target{Policy: unnamed, Key: "k"}
		if got := testkit.Value(n.PeekTarget(ctx, target)); len(got.InUse) != len(counts) {
			t.Errorf("a peek shows %+v", got.InUse)
		}
		report := testkit.Value(n.Why(ctx, target))
		if call := report.Policies[0].DeniedCall; call == nil || call.Limits[0].Allowed {
			t.Errorf("why does not find the spent counter: %+v", call)
		}
		testkit.Value(n.ResetTarget(ctx, target))
		time.Sleep(time.Minute) // other nodes have cached their denials
		for _, count := range counts {
			wantAdmitted("after a reset", request("", "k", count), int(count))
		}

		// An override keeps what each rate has used.
		raised := policy.Override{Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: 110, Period: time.Hour}}}
		testkit.Value(n.SetOverride(unnamed, "k", raised, 0))
		time.Sleep(time.Minute)
		wantAdmitted("with an override", request("", "k", 100), 10)
		wantAdmitted("with an override", request("", "k", 5), 105)
		testkit.Value(n.ResetTarget(ctx, target))
		time.Sleep(time.Minute)
		wantAdmitted("with an override, after a reset", request("", "k", 100), 110)

		estimate := request("", "refunded", 5)
		estimate.Cost = 5
		estimate.Receipt = true
		d := testkit.Value(n.Check(ctx, estimate))
		wantAdmitted("beside a receipt", request("", "refunded", 6), 6)
		settled := testkit.Value(c.Node("n2").Settle(ctx, d.Receipt, 2))
		if !slices.EqualFunc(settled.Limits, d.Limits, func(a, b policy.LimitResult) bool { return a.Name == b.Name }) {
			t.Errorf("the settlement has the limits %+v, and its check %+v", settled.Limits, d.Limits)
		}
		wantAdmitted("after a refund", request("", "refunded", 5), 3)
		wantAdmitted("after another rate's refund", request("", "refunded", 6), 0)
	})
}
