package decide

import (
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestEveryFieldOfACallComesFromItsRequest(t *testing.T) {
	t.Parallel()
	call := fieldtest.Filled[limiter.Call]()
	call.Op = limiter.Pause // only for that does setCall copy the TTL

	const (
		ofTheRouter   = "the router sets it while it sends the call"
		ofASettlement = "only a settlement has it"
		ofAListener   = "only the Redis and Envoy listeners set it"
	)
	fieldtest.Encoding[limiter.Call]{
		Files:   "part.setCall of internal/node/decide/part.go",
		Samples: []limiter.Call{call},
		Carry: func(want limiter.Call) (limiter.Call, error) {
			c := &check{action: action{op: want.Op, waiting: retries}, id: want.ID, receipt: &receipt.Receipt{ID: want.Receipt}}
			p := part{applied: &policy.Applied{Plan: policy.NewPlan(&policy.Policy{Name: "p", Limits: []limiter.Limit{limiter.PerMinute(5)}})}}
			p.setCall(c, requestFor(want), want.Subject)
			return p.call, nil
		},
		Exceptions: map[string]string{
			"Charges":     "they come from the policy",
			"Lease":       "an acquisition sets it afterward",
			"Stamp":       "a call with a durable limit gets it afterward",
			"Quiet":       "only calls that a node makes for itself have it",
			"Purpose":     "only calls that a node makes for itself have it",
			"Number":      "only calls that a node makes for itself have it",
			"Loan":        "the cache of hot keys sets it",
			"Reserve":     "Engine.route sets it, if the check makes only this call",
			"Hold":        ofTheRouter,
			"Lapse":       ofTheRouter,
			"Recheck":     ofTheRouter,
			"Tentative":   ofTheRouter,
			"TentativeID": ofTheRouter,
			"FinalUpTo":   ofTheRouter,
			"Immediate":   ofTheRouter,
			"Charged":     ofASettlement,
			"Unawaited":   ofASettlement,
			"Counter":     ofAListener,
			"Program":     ofAListener,
		},
	}.Check(t)
}

// requestFor returns a request that asks for call. A field with the same name and type in both has the same value.
func requestFor(call limiter.Call) *policy.Request {
	r := &policy.Request{OnCut: new(policy.Conserve), OnUnreachable: new(policy.Deny)}
	for field, value := range reflect.ValueOf(r).Elem().Fields() {
		if same := reflect.ValueOf(call).FieldByName(field.Name); same.IsValid() && same.Type() == field.Type {
			value.Set(same)
		}
	}
	return r
}
