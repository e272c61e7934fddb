package transport

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/counter/countercall"
	"github.com/murmurate/murmurate/limiter"
)

// An Update has no charges on the wire. Its subject is followed by its Hold (two uvarints), the
// number of its operations (uint8) and the operations. The flags of an operation
// may be marked with codec.AppendFlagged. Its database (uint8) then follows them.

func appendUpdate(b []byte, call *limiter.Call) []byte {
	b = binary.AppendUvarint(b, call.Hold.Hi)
	b = binary.AppendUvarint(b, call.Hold.Lo)
	b = append(b, byte(len(call.Counter)))
	for i := range call.Counter {
		op := &call.Counter[i]
		b = append(b, byte(op.Kind), byte(op.Expiry.When))
		hasDatabase := op.Database != counter.NoDatabase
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
	s.ops = slices.Grow(s.ops[:0], n)[:n]
	for i := range s.ops {
		op := &s.ops[i]
		op.Result = counter.Result{}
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
	s.call = countercall.New(limiter.OriginRedis, subject, s.ops)
	s.call.Hold = hold
	return s.decodePurpose(d)
}

// A reply does not name its operation, so the protocol sends each counter.Result in the fields of a
// limiter.Result. Only the two functions below know which field stands for which.

// packCounterResults overwrites the results of an Update with the wire form of its operations'
// results. ops is empty for other calls.
func packCounterResults(v Verdict, ops []counter.Op, results []limiter.Result) {
	if v.Code != CodeOK {
		return
	}
	for i := range ops {
		r := &ops[i].Result
		results[i] = limiter.Result{
			Source:     results[i].Source,
			Allowed:    r.Applied,
			Contended:  r.NeedsProgram,
			Limit:      r.Before,
			Remaining:  r.Value,
			ResetAfter: time.Duration(r.TTL),
		}
		if r.Existed {
			results[i].NextUnit = 1
		}
	}
}

// unpackCounterResults reverses packCounterResults.
func unpackCounterResults(ops []counter.Op, results []limiter.Result) {
	for i := range ops {
		if i >= len(results) {
			return
		}
		packed := &results[i]
		ops[i].Result = counter.Result{
			Applied:      packed.Allowed,
			NeedsProgram: packed.Contended,
			Before:       packed.Limit,
			Value:        packed.Remaining,
			TTL:          int64(packed.ResetAfter),
			Existed:      packed.NextUnit != 0,
		}
		results[i] = limiter.Result{Allowed: true, Source: packed.Source}
	}
}
