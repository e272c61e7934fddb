package intent

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// New returns the intent of a request whose deadline is in Unix ns. calls are its durable checks or
// settlements, each with a ticket, or the release of a transfer. The intent is zero if they cannot be stored.
func New(calls []*limiter.Call, deadline int64) limiter.Intent {
	var buf [512]byte
	encoded := buf[:0]
	for _, call := range calls {
		var err error
		encoded, err = storedcall.Append(encoded, lateCall(call))
		if err != nil || len(encoded) > limiter.MaxIntentBytes {
			return limiter.Intent{}
		}
	}
	return limiter.Intent{DueAt: deadline + int64(timing.IntentGrace), Calls: string(encoded)}
}

// lateCall returns what a completion sends in place of call: a Settle, a Refund that probes, or a Confirm.
// It leaves out the other limits, whose windows and leases may be over by then.
func lateCall(call *limiter.Call) *limiter.Call {
	if call.Op == limiter.Adjust {
		return call // a release can be repeated as it is
	}
	late := &limiter.Call{Subject: call.Subject, ID: call.ID, Receipt: call.Receipt, Charged: call.Charged, Stamp: new(*call.Stamp)}
	late.Charges = slices.DeleteFunc(slices.Clone(call.Charges), func(c limiter.Charge) bool { return !ledger.IsDurable(c) })
	switch {
	case call.Op == limiter.Settle:
		late.Op = limiter.Settle
	case call.Stamp.FailsClosed:
		late.Op = limiter.Refund
		late.Stamp.Label = "" // it crosses no threshold
	default:
		late.Op = limiter.Confirm
	}
	return late
}

// callsOf returns the late calls of an intent, or nil if it is malformed.
func callsOf(in limiter.Intent) (calls []limiter.Call) {
	for r := (&codec.Reader{Rest: []byte(in.Calls)}); len(r.Rest) > 0; {
		call := storedcall.Read(r)
		if r.Bad || call.Stamp == nil || len(call.Charges) == 0 {
			return nil
		}
		calls = append(calls, call)
	}
	return calls
}
