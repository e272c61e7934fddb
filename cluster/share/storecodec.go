package share

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A record of pending usage is a takenUsage, which has no numbers if its account has not been taken. IDs and tags
// are words of 64 bits, little-endian, and other numbers are varints. Every later release must read this format,
// and must make the same calls of an account, in the same order.
const recordFormat = 1

func accountKey(subject limiter.Subject) string {
	return string(codec.AppendWords([]byte("a"), subject.Hi, subject.Lo))
}

// key returns the key of the record of t, which must have numbers.
func (t *takenUsage) key() string {
	return string(appendBatchNumber([]byte("n"), t.numbers[0]))
}

func appendBatchNumber(b []byte, n limiter.BatchNumber) []byte {
	words := n.Pack()
	return codec.AppendWords(b, words.Hi, words.Lo)
}

// encode returns the record of t. It returns nil if a limit has no encoding, and so could not be sent either.
func (st *usageStore) encode(t *takenUsage) []byte {
	a := &t.account
	b := codec.AppendWords([]byte{recordFormat}, t.subject.Hi, t.subject.Lo)
	b = codec.AppendVarints(b, t.at, int64(t.sequence), int64(len(t.numbers)))
	for _, n := range t.numbers {
		b = appendBatchNumber(b, n)
	}

	b = append(b, codec.FlagIf(a.conserve, 1), codec.FlagIf(a.counter != nil, 1), byte(a.group.origin))
	b = binary.AppendVarint(b, int64(a.group.id))
	if a.counter != nil {
		return a.counter.Append(b)
	}

	b, ok := st.appendAmounts(b, a.amounts)
	b = binary.AppendVarint(b, int64(len(a.entries)))
	for i := 0; ok && i < len(a.entries); i++ {
		e := &a.entries[i]
		b = codec.AppendWords(append(b, byte(e.op)), e.id.Hi, e.id.Lo, e.receipt.Hi, e.receipt.Lo, e.lease.Hi, e.lease.Lo)
		b = codec.AppendVarints(b, int64(e.ttl), e.charged)
		b, ok = st.appendAmounts(b, e.amounts)
	}
	if !ok {
		return nil
	}
	return b
}

func (st *usageStore) appendAmounts(b []byte, amounts []amount) (_ []byte, ok bool) {
	b = binary.AppendVarint(b, int64(len(amounts)))
	for _, one := range amounts {
		b = codec.AppendVarints(codec.AppendWords(b, one.tag), one.units, one.at, one.ends)
		var err error
		b, err = st.AppendLimit(b, one.limit)
		if err != nil {
			return nil, false
		}
	}
	return b, true
}

// decode reads the result of encode.
func (st *usageStore) decode(record []byte) (t *takenUsage, ok bool) {
	r := &codec.Reader{Rest: record}
	if r.Uint8() != recordFormat {
		return nil, false
	}

	t = &takenUsage{subject: readID(r), at: r.Varint(), sequence: Sequence(readNumber(r, math.MaxUint16))}
	for range readLength(r) {
		t.numbers = append(t.numbers, limiter.UnpackBatchNumber(readID(r)))
	}

	a := &t.account
	a.conserve = r.Uint8() != 0
	isCounter := r.Uint8() != 0
	a.group = group{origin: limiter.Origin(r.Uint8()), id: uint32(readNumber(r, math.MaxUint32))}
	if isCounter {
		a.counter = new(keyspace.ReadLocalCounter(r))
		return t, r.Done()
	}

	a.amounts = st.readAmounts(r)
	for range readLength(r) {
		e := entry{
			op: limiter.Op(r.Uint8()), id: readID(r), receipt: readID(r), lease: readID(r),
			ttl: time.Duration(r.Varint()), charged: r.Varint(), amounts: st.readAmounts(r),
		}
		if len(e.amounts) == 0 {
			return nil, false
		}
		a.entries = append(a.entries, e)
	}
	return t, r.Done() && a.size() > 0
}

func (st *usageStore) readAmounts(r *codec.Reader) (amounts []amount) {
	for range readLength(r) {
		amounts = append(amounts, amount{tag: r.Uint64(), units: r.Varint(), at: r.Varint(), ends: r.Varint(), limit: st.ReadLimit(r)})
	}
	return amounts
}

// readID reads a subject or any ID.
func readID(r *codec.Reader) struct{ Hi, Lo uint64 } {
	return struct{ Hi, Lo uint64 }{Hi: r.Uint64(), Lo: r.Uint64()}
}

// readLength reads the length of a list, each of whose elements takes at least a byte.
func readLength(r *codec.Reader) int64 { return readNumber(r, int64(len(r.Rest))) }

// readNumber reads a number from 0 to most.
func readNumber(r *codec.Reader, most int64) int64 {
	n := r.Varint()
	if n < 0 || n > most {
		r.Fail()
		return 0
	}
	return n
}
