package intent

import (
	"errors"
	"testing"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
)

func TestEveryFieldOfAStoredCallIsInAnIntent(t *testing.T) {
	t.Parallel()
	call := fieldtest.Filled[limiter.Call]()
	call.Op = limiter.Settle
	call.Charges[0].Limit.Durable = true
	call.Charges[0].CooldownOnly = false // such a charge has no durable count

	// The test of package storedcall gives the reasons for what that drops.
	encoded, err := storedcall.Append(nil, &call)
	testkit.Must(t, err)
	stored := storedcall.Read(&codec.Reader{Rest: encoded})

	fieldtest.Encoding[limiter.Call]{
		Files:   "lateCall of internal/node/intent/intent.go",
		Samples: []limiter.Call{stored},
		Partial: true,
		Carry: func(sent limiter.Call) (limiter.Call, error) {
			calls := callsOf(New([]*limiter.Call{&sent}, 1))
			if len(calls) != 1 {
				return limiter.Call{}, errors.New("the intent does not have it")
			}
			return calls[0], nil
		},
		Exceptions: map[string]string{
			"Number":   "a completion numbers a Confirm when it sends it",
			"Lease":    "an intent has only durable limits, which have no slots",
			"Conserve": "an intent has only durable limits, which always need an owner with a majority",
		},
	}.Check(t)
}
