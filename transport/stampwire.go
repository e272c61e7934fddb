package transport

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// flagTrailer is set in the purpose byte if the call ends with a trailer: a byte of the flags below,
// and at most one of the stamp, the ID and lapse of a tentative call, and FinalUpTo.
const flagTrailer = 0x04

const (
	trailerRecheck = 1 << iota // in a Take without a stamp, see trailerReserve
	trailerStamp
	trailerRecorded
	trailerEstimates
	trailerIntent
	trailerProbe
	trailerTentative
	trailerFinal
)

// trailerReserve is limiter.Call.Reserve. No bit is free, and a Take without a stamp has no other use for this one.
const trailerReserve = trailerRecheck

// maxLabelBytes bounds a stamp's label. That leaves room for the longest key and the names of all limits.
const maxLabelBytes = 16 << 10

// tierProtocol is the first version in which a stamp can have a tier and short raises.
const tierProtocol = 12

// forProtocol returns call, or a copy without the fields for which a peer of that version would refuse it.
func forProtocol(call *limiter.Call, protocol uint8) *limiter.Call {
	if protocol >= tierProtocol || call.Stamp == nil || !isExtended(call.Stamp) {
		return call
	}
	older := *call
	older.Stamp = new(*call.Stamp)
	older.Stamp.Tier = ""
	older.Stamp.ShortRaises = nil
	return &older
}

func isExtended(stamp *limiter.Stamp) bool { return stamp.Tier != "" || len(stamp.ShortRaises) > 0 }

func appendShortRaises(b []byte, raises []limiter.ShortRaise) []byte {
	b = append(b, byte(len(raises))) // at most one for each limit of a policy
	for _, raise := range raises {
		b = binary.LittleEndian.AppendUint64(b, raise.Tag)
		b = binary.AppendVarint(b, raise.Lasting)
	}
	return b
}

// decodeShortRaises allocates its result, because copies of the stamp share it.
func decodeShortRaises(d *codec.Reader) (raises []limiter.ShortRaise) {
	for range d.Uint8() {
		raise := limiter.ShortRaise{Tag: d.Uint64(), Lasting: d.Varint()}
		if raise.Lasting < limiter.UnknownCount {
			d.Fail()
		}
		raises = append(raises, raise)
	}
	return raises
}

func hasTrailer(call *limiter.Call) bool {
	return call.Recheck || call.Reserve || call.Tentative || call.FinalUpTo.Lo != 0 || call.Stamp != nil
}

func appendTrailer(b []byte, call *limiter.Call) ([]byte, error) {
	if call.Tentative {
		b = append(b, trailerTentative)
		b = binary.LittleEndian.AppendUint64(b, call.TentativeID.Hi)
		b = binary.LittleEndian.AppendUint64(b, call.TentativeID.Lo)
		return binary.AppendUvarint(b, uint64(call.Lapse)), nil
	}
	if call.Reserve && call.Stamp == nil {
		return append(b, trailerReserve), nil
	}
	if !call.Recheck && call.Stamp == nil {
		b = append(b, trailerFinal)
		b = binary.LittleEndian.AppendUint64(b, call.FinalUpTo.Hi)
		return binary.AppendUvarint(b, call.FinalUpTo.Lo), nil
	}
	var flags byte
	if call.Recheck {
		flags |= trailerRecheck
	}
	stamp := call.Stamp
	if stamp == nil {
		return append(b, flags), nil
	}
	if len(stamp.Label) > maxLabelBytes {
		return b, fmt.Errorf("transport: a call's label has at most %d bytes, not %d", maxLabelBytes, len(stamp.Label))
	}
	if n := len(stamp.Estimates); n > 0 {
		if n != len(call.Charges) {
			return b, fmt.Errorf("transport: a call has %d estimates for %d limits", n, len(call.Charges))
		}
		flags |= trailerEstimates
	}
	if stamp.Recorded {
		flags |= trailerRecorded
	}
	if stamp.Intent != (limiter.Intent{}) {
		flags |= trailerIntent
	}
	if stamp.Probe {
		flags |= trailerProbe
	}
	b = append(b, flags|trailerStamp)
	b = binary.LittleEndian.AppendUint64(b, stamp.Ticket.Slot)
	b = binary.AppendUvarint(b, stamp.Ticket.Number)
	b = binary.LittleEndian.AppendUint64(b, uint64(stamp.CheckedAt))
	b = binary.LittleEndian.AppendUint64(b, stamp.Scope.Policy)
	b = binary.AppendUvarint(b, stamp.Scope.Generation)
	b = binary.AppendUvarint(b, uint64(len(stamp.Label)))
	b = append(b, stamp.Label...)
	b = binary.AppendUvarint(b, uint64(len(stamp.Key)))
	b = append(b, stamp.Key...)
	b = codec.AppendFlagged(b, uint64(stamp.Keep), isExtended(stamp)) // the flags have no bit left
	b = binary.AppendUvarint(b, stamp.Salt)
	if isExtended(stamp) {
		b = codec.AppendShort(b, stamp.Tier)
		b = appendShortRaises(b, stamp.ShortRaises)
	}
	if flags&trailerIntent != 0 {
		b = binary.LittleEndian.AppendUint64(b, uint64(stamp.Intent.DueAt))
		b = binary.AppendUvarint(b, uint64(len(stamp.Intent.Calls)))
		b = append(b, stamp.Intent.Calls...)
	}
	for _, estimate := range stamp.Estimates {
		b = binary.AppendUvarint(b, uint64(estimate))
	}
	return b, nil
}

// decodeTrailer reads the trailer of s.call and reports whether it is valid.
func (s *callBuffer) decodeTrailer(d *codec.Reader) bool {
	flags := d.Uint8()
	if flags&trailerTentative != 0 {
		s.call.Tentative = true
		s.call.TentativeID = limiter.TentativeID{Hi: d.Uint64(), Lo: d.Uint64()}
		s.call.Lapse = time.Duration(min(d.Uvarint(), uint64(limiter.MaxLapse)))
		return flags == trailerTentative
	}
	if flags&trailerFinal != 0 {
		s.call.FinalUpTo = limiter.TentativeID{Hi: d.Uint64(), Lo: d.Uvarint()}
		return flags == trailerFinal && s.call.FinalUpTo.Lo != 0
	}
	if flags == trailerReserve && s.call.Op == limiter.Take {
		s.call.Reserve = true
		return true
	}
	s.call.Recheck = flags&trailerRecheck != 0
	if flags&trailerStamp == 0 {
		return flags == trailerRecheck
	}
	s.stamp = limiter.Stamp{
		Ticket:    limiter.Ticket{Slot: d.Uint64(), Number: d.Uvarint()},
		CheckedAt: int64(d.Uint64()),
		Scope:     limiter.CounterScope{Policy: d.Uint64(), Generation: d.Uvarint()},
		Label:     string(d.Bytes(maxLabelBytes)),
		Listing:   limiter.Listing{Key: string(d.Bytes(maxLabelBytes))},
		Recorded:  flags&trailerRecorded != 0,
		Probe:     flags&trailerProbe != 0,
	}
	keep, extended := d.Flagged()
	s.stamp.Keep = int64(keep)
	s.stamp.Salt = d.Uvarint()
	if extended {
		s.stamp.Tier = string(d.Short())
		s.stamp.ShortRaises = decodeShortRaises(d)
	}
	if flags&trailerIntent != 0 {
		s.stamp.Intent = limiter.Intent{DueAt: int64(d.Uint64()), Calls: string(d.Bytes(limiter.MaxIntentBytes))}
	}
	s.call.Stamp = &s.stamp
	if flags&trailerEstimates != 0 {
		s.stamp.Estimates = s.estimates[:len(s.call.Charges)]
	}
	for i := range s.stamp.Estimates {
		s.estimates[i] = int64(d.Uvarint())
		if s.estimates[i] < 0 {
			return false
		}
	}
	return s.stamp.CheckedAt >= 0 && s.stamp.Keep >= 0 && int64(s.stamp.Ticket.Number) >= 0
}
