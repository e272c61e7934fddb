package transport

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// An Update has no charges on the wire. Its subject is followed by its packed Number (two uvarints), the
// number of its operations (uint8) and the operations. The flags of an operation
// may be marked with codec.AppendFlagged. Its database (uint8) then follows them.

func appendUpdate(b []byte, call *limiter.Call) []byte {
	number := call.Number.Pack()
	b = binary.AppendUvarint(b, number.Hi)
	b = binary.AppendUvarint(b, number.Lo)
	b = append(b, byte(len(call.Counter)))
	for i := range call.Counter {
		op := &call.Counter[i]
		b = append(b, byte(op.Kind), byte(op.Expiry.When))
		hasDatabase := op.Database != keyspace.NoDatabase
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
	number := limiter.UnpackBatchNumber(struct{ Hi, Lo uint64 }{Hi: d.Uvarint(), Lo: d.Uvarint()})
	n := int(d.Uint8())
	if n == 0 || n > limiter.MaxCounterOps {
		return false
	}
	s.ops = slices.Grow(s.ops[:0], n)[:n]
	for i := range s.ops {
		op := &s.ops[i]
		op.Result = keyspace.CounterResult{}
		op.Kind = keyspace.OpKind(d.Uint8())
		op.Expiry.When = keyspace.When(d.Uint8())
		flags, hasDatabase := d.Flagged()
		op.Flags = keyspace.OpFlags(min(flags, math.MaxUint16))
		op.Database = keyspace.NoDatabase
		if hasDatabase {
			op.Database = keyspace.Database(d.Uint8())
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
	s.call = limiter.NewUpdate(limiter.OriginRedis, subject, s.ops)
	s.call.Number = number
	return s.decodePurpose(d)
}

// A reply does not name its operation, so the protocol sends each keyspace.CounterResult in the fields of a
// limiter.Result. Only the two functions below know which field stands for which.

// packCounterResults overwrites the results of an Update with the wire form of its operations'
// results. ops is empty for other calls.
func packCounterResults(v Verdict, ops []keyspace.CounterOp, results []limiter.Result) {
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
func unpackCounterResults(ops []keyspace.CounterOp, results []limiter.Result) {
	for i := range ops {
		if i >= len(results) {
			return
		}
		packed := &results[i]
		ops[i].Result = keyspace.CounterResult{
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
