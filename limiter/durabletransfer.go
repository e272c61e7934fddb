package limiter

import (
	"github.com/murmurate/murmurate/internal/base/codec"
)

// Transfer makes an [Adjustment] one step in moving the usage of a source to another subject of the same policy.
// The adjustment's Units are then those that the source has counted, including what was moved before. So each
// step can be repeated, by any node and at any time. It is read-only.
type Transfer struct {
	Step TransferStep
	// Pair is the Lo of the source's subject XORed with the destination's. After an edit of the policy's key, a
	// source has another destination, which must not get the units that it has released to the first.
	Pair uint64
	// Periods has the source's period for each limit of the call. It is zero for a limit that is not durable.
	Periods []SourcePeriod
}

// TransferStep says what a [Transfer] does. The values are stored and sent.
type TransferStep uint8

const (
	// TransferOffer asks the source what it has to move, and changes nothing.
	TransferOffer TransferStep = iota + 1
	// TransferReceive adds to the destination the units that it has not received yet.
	TransferReceive
	// TransferRelease subtracts from the source the units that it has not released yet.
	TransferRelease
)

// SourcePeriod identifies the usage of one limit between two resets. Both times are in Unix ns.
type SourcePeriod struct{ End, ResetAt int64 }

// Append appends the encoding of t, which is both stored and sent.
func (t *Transfer) Append(b []byte) []byte {
	b = append(b, byte(t.Step))
	b = codec.AppendWords(b, t.Pair)
	for _, p := range t.Periods {
		b = codec.AppendVarints(b, p.End, p.ResetAt)
	}
	return b
}

// ReadTransfer decodes the result of [Transfer.Append] for a call with so many limits.
func ReadTransfer(r *codec.Reader, limits int) *Transfer {
	t := &Transfer{Step: TransferStep(r.Uint8()), Pair: r.Uint64()}
	for range limits {
		t.Periods = append(t.Periods, SourcePeriod{End: r.Varint(), ResetAt: r.Varint()})
	}
	if t.Step < TransferOffer || t.Step > TransferRelease {
		r.Fail()
	}
	return t
}
