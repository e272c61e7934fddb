package transport

import (
	"encoding/binary"
	"math"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/counter/countercall"
	"github.com/murmurate/murmurate/limiter"
)

// An Update has no charges on the wire. Its subject is followed by its Hold (two uvarints), the
// number of its operations (uint8) and the operations. From protocol 10 on, the flags of an operation
// may be marked with codec.AppendFlagged. Its database (uint8) then follows them.

func appendUpdate(b []byte, call *limiter.Call, protocol uint8) []byte {
	b = binary.AppendUvarint(b, call.Hold.Hi)
	b = binary.AppendUvarint(b, call.Hold.Lo)
	b = append(b, byte(len(call.Counter)))
	for i := range call.Counter {
		op := &call.Counter[i]
		b = append(b, byte(op.Kind), byte(op.Expiry.When))
		hasDatabase := protocol >= protocolV10 && op.Database != counter.NoDatabase
		b = codec.AppendFlagged(b, uint64(op.Flags), hasDatabase)
		if hasDatabase {
			b = append(b, byte(op.Database))
		}
		for _, n := range [...]int64{op.Value, op.Min, op.Max, op.Expiry.Millis, op.MaxLife} {
			b = binary.AppendVarint(b, n)
		}
	}
	return b
}

// decodeUpdate reads the fields after the subject of an Update, and reports whether they are
// valid.
func (s *callBuffer) decodeUpdate(d *codec.Reader, subject limiter.Subject) bool {
	hold := limiter.HoldID{Hi: d.Uvarint(), Lo: d.Uvarint()}
	n := int(d.Uint8())
	if n == 0 || n > countercall.MaxOps {
		return false
	}
	for i := range s.ops[:n] {
		op := &s.ops[i]
		op.Kind = counter.Kind(d.Uint8())
		op.Expiry.When = counter.When(d.Uint8())
		flags, hasDatabase := d.Flagged()
		op.Flags = counter.Flags(min(flags, math.MaxUint16))
		op.Database = counter.NoDatabase
		if hasDatabase {
			op.Database = counter.Database(d.Uint8())
		}
		op.Value = d.Varint()
		op.Min = d.Varint()
		op.Max = d.Varint()
		op.Expiry.Millis = d.Varint()
		op.MaxLife = d.Varint()
		if !op.Valid() {
			return false
		}
	}
	s.call = countercall.New(limiter.OriginRedis, subject, s.ops[:n])
	s.call.Hold = hold
	return s.decodePurpose(d)
}
