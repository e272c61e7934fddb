package testcluster_test

import (
	"errors"
	"testing"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestLimiterRecordsNamedCosts(t *testing.T) {
	t.Parallel()
	l := testcluster.Allowing()
	d, err := l.Check(t.Context(), policy.Request{Policy: "llm", Key: "k", Costs: &policy.Costs{"tokens": 700}, Receipt: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.SettleCosts(t.Context(), d.Receipt, policy.Costs{"tokens": -1}); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a negative cost: %v", err)
	}
	l.SettleCostsSoon(d.Receipt, policy.Costs{"tokens": 200})
	if s := l.Settled(); len(s) != 1 || (*s[0].Costs)["tokens"] != 200 || (*s[0].Request.Costs)["tokens"] != 700 {
		t.Errorf("recorded %+v", s)
	}
}
