package transport

import (
	"encoding/binary"
	"errors"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// The flags in the first byte of an adjustment.
const (
	flagSurvey = 1 << iota
	// flagTransfer announces a limiter.Transfer. Release 0.7 refuses such a call, because bytes are left over.
	flagTransfer
)

var errNoAdjustment = errors.New("transport: an adjustment needs a stamp with units for each limit")

// appendAdjustment appends what follows the trailer of an Adjust: a byte of flags, the digest (uint64),
// the guessed counts (uvarint), the units of each limit (varints), and any transfer.
func appendAdjustment(b []byte, call *limiter.Call) ([]byte, error) {
	if call.Stamp == nil || call.Stamp.Adjustment == nil || len(call.Stamp.Adjustment.Units) != len(call.Charges) {
		return b, errNoAdjustment
	}
	a := call.Stamp.Adjustment
	b = append(b, codec.FlagIf(a.Survey, flagSurvey)|codec.FlagIf(a.Transfer != nil, flagTransfer))
	b = binary.LittleEndian.AppendUint64(b, a.Digest)
	b = binary.AppendUvarint(b, a.Guessed)
	b = codec.AppendVarints(b, a.Units...)
	if a.Transfer != nil {
		b = a.Transfer.Append(b)
	}
	return b, nil
}

// decodeAdjustment reads the output of appendAdjustment, and reports whether it is valid. It reuses no
// memory, because copies of a call share its adjustment.
func decodeAdjustment(d *codec.Reader, call *limiter.Call) bool {
	if call.Stamp == nil {
		return false
	}
	flags := d.Uint8()
	a := &limiter.Adjustment{Survey: flags&flagSurvey != 0, Digest: d.Uint64(), Guessed: d.Uvarint()}
	for _, c := range call.Charges {
		units := d.Varint()
		if c.Cost != 0 || units < -limiter.MaxCount || units > limiter.MaxCount {
			return false
		}
		a.Units = append(a.Units, units)
	}
	if flags&flagTransfer != 0 {
		a.Transfer = limiter.ReadTransfer(d, len(call.Charges))
	}
	call.Stamp.Adjustment = a
	return true
}
