package decide

import (
	"testing"

	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A call and its settlement are conserved if the request says so, or else the policy.
func TestCallsCarryConserve(t *testing.T) {
	t.Parallel()
	available := policy.Available
	conserve := policy.Conserve
	var p part // reused, as it is in the pool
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
		p.applied = &policy.Applied{Plan: plan}
		r := &policy.Request{OnCut: row.request}
		p.setCall(new(check), r, limiter.Subject{})
		if p.call.Conserve != row.want {
			t.Errorf("%+v: conserve %v", row, p.call.Conserve)
		}
		var settles settlement
		settles.prepare(&receipt.Receipt{Parts: []receipt.Part{{Conserve: row.want}}}, 0, 1)
		if settles.call.Conserve != row.want {
			t.Errorf("%+v: settled with conserve %v", row, settles.call.Conserve)
		}
	}
}
