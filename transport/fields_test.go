package transport

import (
	"errors"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

var errRefused = errors.New("the decoder refuses it")

// Receipts and stored calls have this encoding of a limit too.
func TestEveryFieldOfALimitReachesAPeer(t *testing.T) {
	t.Parallel()
	fieldtest.Encoding[limiter.Limit]{
		Files:   "transport/limitwire.go",
		Samples: fieldtest.Limits(),
		Carry: func(sent limiter.Limit) (got limiter.Limit, err error) {
			encoded, err := limiter.AppendLimit(nil, &sent)
			if err != nil {
				return got, err
			}
			if rest, ok := new(limiter.LimitReader).Read(encoded, &got); !ok || len(rest) > 0 {
				return got, errRefused
			}
			return got, nil
		},
		Exceptions: map[string]string{
			"Name":     "the charge's Tag covers it",
			"Counter":  "the charge's Tag covers it",
			"InMemory": "Durable says where the counter is kept",
			"Unit":     "only Money affects a decision, and that is sent with its UnitName",
		},
	}.Check(t)
}

func TestEveryFieldOfACallReachesAPeer(t *testing.T) {
	t.Parallel()
	const ofTheOwner = "the node that runs the program sets it"
	fieldtest.Encoding[limiter.Call]{
		Files: "transport/callwire.go",
		Samples: []limiter.Call{
			filledCall(limiter.Take, "Stamp"),
			filledCall(limiter.Take, "Tentative", "TentativeID", "Lapse"),
			filledCall(limiter.Take, "FinalUpTo"),
			filledCall(limiter.Take, "Reserve"),
			filledCall(limiter.Peek, "Recheck", "Stamp"),
			filledCall(limiter.Reset, "Stamp"),
			filledCall(limiter.Hold, "Hold", "Lapse", "Stamp"),
			filledCall(limiter.Confirm, "Hold", "Recheck", "Stamp"),
			filledCall(limiter.Cancel, "Hold"),
			filledCall(limiter.Acquire, "Lease", "TTL", "Stamp"),
			filledCall(limiter.Acquire, "Lease", "TTL", "Tentative", "TentativeID", "Lapse"),
			filledCall(limiter.Renew, "Lease", "TTL"),
			filledCall(limiter.Release, "Lease"),
			filledCall(limiter.Occupy, "Hold", "Lease", "TTL", "Recheck", "Stamp"),
			filledCall(limiter.Settle, "Charged", "Stamp"),
			filledCall(limiter.Refund, "Hold", "Lease", "Stamp"),
			filledCall(limiter.Refund, "Tentative", "TentativeID", "Lapse", "Lease"),
			filledCall(limiter.Pause, "TTL"),
			filledCall(limiter.Adjust, "Stamp"),
			reconciled(filledCall(limiter.Confirm, "Number", "Stamp")),
			reconciled(filledCall(limiter.Occupy, "Number", "Lease", "TTL")),
			reconciled(filledCall(limiter.Refund, "Number", "Lease")),
			filledUpdate(),
			filledExecute(),
		},
		Carry: func(sent limiter.Call) (limiter.Call, error) {
			var received callBuffer
			encoded, err := encodeCall(nil, &sent)
			if err == nil && !received.decode(encoded, new(limiter.LimitReader)) {
				err = errRefused
			}
			return received.call, err
		},
		Exceptions: map[string]string{
			"Quiet":             "it is set on a call that the node decides itself, or whose Purpose implies it",
			"Immediate":         "it is set only on calls that the node decides itself",
			"Unawaited":         "without it, the owner only waits for its standby before it answers",
			"Stamp.FailsClosed": "only the sender applies the failure mode",
			"Stamp.InDoubt":     "it is the sender's record of its own attempts",
			"Counter.DenyFrom":  "only the sender asks whether its caller denies",
			"Counter.Result":    "it is part of the reply",
			"Program.Status":    "it is part of the reply",
			"Program.Reply":     "it is part of the reply",
			"Program.Runner":    ofTheOwner,
			"Program.Now":       ofTheOwner,
			"Program.Values":    ofTheOwner,
			"Program.Loaded":    ofTheOwner,
		},
	}.Check(t)
}

// occasionalFields are those that only some operations have, or that exclude each other in the trailer.
var occasionalFields = []string{
	"Hold", "Lapse", "Lease", "TTL", "Charged", "Counter", "Program",
	"Tentative", "TentativeID", "Number", "FinalUpTo", "Recheck", "Reserve", "Stamp",
}

// filledCall returns a call that has the named occasionalFields, and all other fields.
func filledCall(op limiter.Op, has ...string) limiter.Call {
	call := fieldtest.Filled[limiter.Call]()
	call.Op = op
	for _, name := range occasionalFields {
		if !slices.Contains(has, name) {
			fieldtest.Clear(&call, name)
		}
	}
	if op == limiter.Adjust {
		call.Charges[0].Cost = 0 // the adjustment has the units
	} else if call.Stamp != nil {
		call.Stamp.Adjustment = nil
	}
	return call
}

func reconciled(call limiter.Call) limiter.Call {
	call.Purpose = limiter.ForReconcile
	return call
}

func filledUpdate() limiter.Call {
	filled := fieldtest.Filled[limiter.Call]()
	filled.Counter[0].Flags = keyspace.OpFlags(1)
	call := limiter.NewUpdate(limiter.OriginEnvoy, filled.Subject, filled.Counter)
	call.Number = filled.Number
	call.Purpose = limiter.ForReconcile
	limiter.SetCounterGroup(&call, filled.Charges[0].Group, nil)
	return call
}

func filledExecute() limiter.Call {
	program := fieldtest.Filled[keyspace.Program]()
	program.Runner = struct{ keyspace.Runner }{}
	return limiter.NewExecute(1, &program)
}
