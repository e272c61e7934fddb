package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
)

func TestOnlySelectedPoliciesHaveSeries(t *testing.T) {
	t.Parallel()
	table := activity.NewTable(activity.Ticks(time.Hour))
	table.Add(activity.Recorded, 0, 1)
	var configured []policy.Policy
	for i := range 100 {
		configured = append(configured, policy.Policy{Name: fmt.Sprint("p", i)})
	}
	for name, checks := range map[string]uint64{"p0": 1, "p50": 20, "p51": 300, "removed": 4000} {
		table.Add(activity.Key{Kind: activity.Decisions, Policy: name, Name: observe.ResultAllowed}, 0, checks)
	}
	c := &chart{table: table, step: 1, steps: 3}
	c.findGaps()
	report := func(v Viewer) (rows []string, total uint64) {
		r := &Report{Total: c.total()}
		c.addPolicies(r, configured, v)
		for _, p := range r.Policies {
			if p.Series.Admitted != nil {
				p.Name += fmt.Sprint("=", sum(p.Series.Admitted))
			}
			rows = append(rows, p.Name)
		}
		return rows, sum(r.Total.Admitted)
	}

	if rows, _ := report(Viewer{}); len(rows) != defaultSelected+1 || rows[0] != "p0=1" {
		t.Errorf("by default: %v", rows)
	}
	scope := testkit.Value(policy.NewScope("p5*"))
	for want, v := range map[string]Viewer{
		"removed; 0":                   {Selection: &Selection{""}},
		"p50=20 p99=0 removed=4000; 0": {Selection: &Selection{"p99", "p50", "removed", "none"}},
		"p50=20; 320":                  {Selection: &Selection{"p0", "p50"}, Scope: scope},
	} {
		if rows, total := report(v); fmt.Sprint(strings.Join(rows, " "), "; ", total) != want {
			t.Errorf("got %v with a total of %d, want %s", rows, total, want)
		}
	}
}
