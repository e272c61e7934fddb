package dashboard

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestAConfinedReportHasNoFiguresOfOthers(t *testing.T) {
	t.Parallel()
	series := func(n uint64) Series {
		counts := []*uint64{nil, &n}
		return Series{Admitted: counts, Denied: counts, ShadowDenied: counts, Errors: counts}
	}
	r := &Report{
		Total:    series(777),
		Latency:  Latency{P50: []*float64{nil, new(777.0)}, P99: []*float64{nil, new(777.0)}, WindowP50: new(777.0), WindowP99: new(777.0)},
		Policies: []Policy{{Name: "shop-a", Series: series(1)}, {Name: "zebra", Series: series(777)}, {Name: "shop-b", Series: series(2)}},
		Members:  []Member{{Keys: 777, ChecksPerSecond: 777}},
		Problems: []Problem{{Detail: "Correct the file. n1 reports: zebra.yaml has an error."}},
	}
	scope, err := policy.NewScope("shop-*")
	testkit.Must(t, err)
	r.Confine(scope)

	encoded, err := json.Marshal(r)
	testkit.Must(t, err)
	if got := string(encoded); strings.Contains(got, "777") || strings.Contains(got, "zebra") || !strings.Contains(got, `"total":{"admitted":[null,3]`) {
		t.Errorf("got %s", got)
	}
	if got := r.Problems[0].Detail; got != "Correct the file." {
		t.Errorf("the problem says %q", got)
	}
}
