package dashboard

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestOneLineLimitsKeepTheirRowsDuringAFloodOfNames(t *testing.T) {
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Nodes()
		check := func(node int, name string, times int) {
			limit := limiter.Limit{Name: name, Algorithm: limiter.SlidingLog, Count: 5, Period: time.Hour}
			for range times {
				testkit.Value(nodes[node].Check(t.Context(), policy.Request{Key: "ana", Isolated: true, Limit: &limit}))
			}
		}
		s := Start(Options{Node: nodes[2].Node, Tap: observe.New(observe.Options{}).NewTap(), Reloads: noReloads})
		defer s.Stop(t.Context())
		check(0, "login", 3)
		check(2, "export", 2)
		time.Sleep(12 * time.Second)

		for i := range 3000 {
			check(i%2, fmt.Sprint("invented-", i), 1)
		}
		time.Sleep(12 * time.Second)
		check(0, "login", 9) // its first denials
		testkit.Value(nodes[0].Check(t.Context(), policy.Request{Policy: policy.DefaultName, Key: "ana"}))
		time.Sleep(12 * time.Second)

		rows := s.InlineReport(t.Context(), Windows["5m"])
		if len(rows) != activity.MaxInlineNames {
			t.Fatalf("there are %d rows, want %d", len(rows), activity.MaxInlineNames)
		}
		for i, want := range []string{"inline:login 5 7", "inline:export 2 0"} {
			if got := fmt.Sprint(rows[i].Name, " ", sum(rows[i].Series.Admitted), sum(rows[i].Series.Denied)); got != want {
				t.Errorf("row %d is %q, want %q", i, got, want)
			}
		}

		public := s.Report(t.Context(), Windows["5m"]).Policies
		if public[0].Name != policy.DefaultName || sum(public[0].Series.Admitted) != 1 {
			t.Errorf("the flood has taken the room of policy %s", public[0].Name)
		}
		if slices.ContainsFunc(public, func(p Policy) bool { return strings.Contains(fmt.Sprint(p.Name, p.Limits), "login") }) {
			t.Error("the report for callers without an admin token names a one-line limit")
		}
	})
}
