package decide

import (
	"testing"

	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Whoever decides a call, or settles it later, is told what the policy says of
// cuts, or the request.
func TestCallsSayWhatHoldsInACut(t *testing.T) {
	t.Parallel()
	available, conserve := policy.Available, policy.Conserve
	var s scratch // what one call said is not said by the next
	for _, row := range []struct {
		policy  policy.Cut
		request *policy.Cut
		want    bool
	}{
		{conserve, nil, true},
		{available, nil, false},
		{available, &conserve, true},
		{conserve, &available, false},
	} {
		plan := policy.NewPlan(&policy.Policy{Name: "p", OnCut: row.policy, Limits: []limiter.Limit{limiter.PerMinute(5)}})
		a := &policy.Applied{Plan: plan}
		r := &policy.Request{OnCut: row.request}
		s.prepare(asking{}, r, limiter.Subject{}, a)
		if s.call.Conserve != row.want {
			t.Errorf("%+v: conserve %v", row, s.call.Conserve)
		}
		var settles settlement
		settles.prepare(&receipt.Receipt{Parts: []receipt.Part{{Conserve: row.want}}}, 0, 1)
		if settles.call.Conserve != row.want {
			t.Errorf("%+v: settled with conserve %v", row, settles.call.Conserve)
		}
	}
}
