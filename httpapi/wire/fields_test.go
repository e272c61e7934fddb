package wire

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// carry returns what a node decodes when a client sends call.
func carry(call Call) (got Call, err error) {
	err = got.Decode(call.Encode())
	return got, err
}

func TestEveryFieldOfARequestReachesANode(t *testing.T) {
	t.Parallel()
	request := fieldtest.Filled[policy.Request]()
	request.Attributes = &Snapshot{method: "GET"}

	fieldtest.Encoding[policy.Request]{
		Files:   "httpapi/wire/call.go",
		Samples: []policy.Request{request},
		Carry: func(sent policy.Request) (policy.Request, error) {
			got, err := carry(Call{Op: ReportDenials, Request: sent, Snapshot: sent.Attributes.(*Snapshot)})
			return got.Request, err
		},
		Exceptions: map[string]string{
			"Isolated":      "the node sets it for every remote caller",
			"CachesDenials": "the node sets it for every call of this protocol",
			"Scope":         "the node takes it from the caller's token",
		},
	}.Check(t)
}

func TestEveryFieldOfALimitReachesANode(t *testing.T) {
	t.Parallel()
	const refused = "an inline limit must not have it, and the client returns an error instead of sending one"
	for name, send := range map[string]func(limiter.Limit) (limiter.Limit, error){
		"Limit": func(sent limiter.Limit) (limiter.Limit, error) {
			got, err := carry(Call{Op: Check, Request: policy.Request{Limit: &sent}})
			if err != nil {
				return limiter.Limit{}, err
			}
			return *got.Request.Limit, nil
		},
		"MoreLimits": func(sent limiter.Limit) (limiter.Limit, error) {
			got, err := carry(Call{Op: Check, Request: policy.Request{Limit: new(limiter.PerSecond(1)), MoreLimits: &[]limiter.Limit{sent}}})
			if err != nil {
				return limiter.Limit{}, err
			}
			return (*got.Request.MoreLimits)[0], nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			fieldtest.Encoding[limiter.Limit]{
				Files:      "policy/spec.go, policy/spec_format.go and httpapi/wire/call.go",
				Samples:    fieldtest.Limits(),
				Carry:      send,
				Exceptions: map[string]string{"Durable": refused, "Counter": refused, "SpillTo": refused},
			}.Check(t)
		})
	}
}
