package storedcall

import (
	"errors"
	"testing"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
)

func TestEveryFieldOfACallIsStored(t *testing.T) {
	t.Parallel()
	call := fieldtest.Filled[limiter.Call]()
	call.Op = limiter.Settle
	call.Charges[0].Group = limiter.GroupOfHash(call.Stamp.Scope.Policy)

	const (
		otherOperation = "no Confirm, Settle or Refund of a durable limit needs it"
		deniesNothing  = "a stored call is never denied, and so starts no cooldown"
		noCaller       = "it concerns the caller, who has been answered"
		setWhenSent    = "it is chosen when the call is sent"
	)
	fieldtest.Encoding[limiter.Call]{
		Files:   "internal/node/storedcall/call.go, and in newEntry of internal/node/durableshare/offline/entry.go",
		Samples: []limiter.Call{call},
		Carry: func(sent limiter.Call) (limiter.Call, error) {
			encoded, err := Append(nil, &sent)
			r := &codec.Reader{Rest: encoded}
			got := Read(r)
			if err == nil && !r.Done() {
				err = errors.New("the decoder refuses it")
			}
			return got, err
		},
		Exceptions: map[string]string{
			"Lapse":              otherOperation,
			"TTL":                otherOperation,
			"Loan":               otherOperation,
			"Counter":            otherOperation,
			"Program":            otherOperation,
			"Tentative":          otherOperation,
			"TentativeID":        otherOperation,
			"Hold":               "a stored Confirm is reconciled, and so has a Number instead",
			"FinalUpTo":          otherOperation,
			"Stamp.Adjustment":   otherOperation,
			"Recheck":            deniesNothing,
			"Reserve":            deniesNothing,
			"Patient":            deniesNothing,
			"Charges.Extend":     deniesNothing,
			"Charges.Escalation": deniesNothing,
			"Unpooled":           noCaller,
			"Quiet":              noCaller,
			"Immediate":          noCaller,
			"Unawaited":          noCaller,
			"Stamp.FailsClosed":  noCaller,
			"Stamp.InDoubt":      noCaller,
			"Stamp.Tier":         "release 0.7 could not read it after a rollback, and without it a row of usage keeps its tier",
			"Stamp.ShortRaises":  "likewise, and without it a row of usage has the raised count until the next check",
			"Purpose":            setWhenSent,
			"Stamp.Probe":        setWhenSent,
		},
	}.Check(t)
}
