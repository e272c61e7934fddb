package journal

import (
	"encoding/binary"
	"iter"

	"github.com/murmurate/murmurate/journal/internal/wal"
	"github.com/murmurate/murmurate/limiter"
)

// A record of a counter: its key is the id, which is the subject and the tag
// (big-endian) and the algorithm; its value is a version, the end of the
// window in Unix ns, and the mark (little-endian).
const (
	counterVersion    = 1
	counterKeyBytes   = 8 + 8 + 8 + 1
	counterValueBytes = 1 + 8 + 8
)

// counter is one record.
type counter struct {
	id        limiter.CounterID
	end, mark int64
}

// counterKey names the record of a counter.
func counterKey(id limiter.CounterID) string {
	return string(appendCounterKey(make([]byte, 0, counterKeyBytes), id))
}

func appendCounterKey(b []byte, id limiter.CounterID) []byte {
	b = binary.BigEndian.AppendUint64(b, id.Subject.Hi)
	b = binary.BigEndian.AppendUint64(b, id.Subject.Lo)
	b = binary.BigEndian.AppendUint64(b, id.Tag)
	return append(b, byte(id.Algorithm))
}

// value is nil, which deletes the record, if nothing was counted.
func (r *counter) value() []byte { return r.valueIn(make([]byte, counterValueBytes)) }

// valueIn is value in the memory of b.
func (r *counter) valueIn(b []byte) []byte {
	if r.mark == 0 {
		return nil
	}
	b = binary.LittleEndian.AppendUint64(append(b[:0], counterVersion), uint64(r.end))
	return binary.LittleEndian.AppendUint64(b, uint64(r.mark))
}

// counterRecords yields the records of counters. Each is valid until the next.
func counterRecords(counters []counter) iter.Seq[wal.Record] {
	return func(yield func(wal.Record) bool) {
		bucket, key, value := []byte(counterBucket), make([]byte, 0, counterKeyBytes), make([]byte, counterValueBytes)
		for i := range counters {
			r := &counters[i]
			if !yield(wal.Record{Bucket: bucket, Key: appendCounterKey(key, r.id), Value: r.valueIn(value)}) {
				return
			}
		}
	}
}

// decodeCounter reads a record. ok is false if it is none, such as a deletion or one of a
// later version. The ID is set whenever the key is valid.
func decodeCounter(key, value []byte) (r counter, ok bool) {
	if len(key) != counterKeyBytes {
		return r, false
	}
	r.id = limiter.CounterID{
		Subject:   limiter.Subject{Hi: binary.BigEndian.Uint64(key), Lo: binary.BigEndian.Uint64(key[8:])},
		Tag:       binary.BigEndian.Uint64(key[16:]),
		Algorithm: limiter.Algorithm(key[24]),
	}
	if len(value) != counterValueBytes || value[0] != counterVersion {
		return r, false
	}
	r.end, r.mark = int64(binary.LittleEndian.Uint64(value[1:])), int64(binary.LittleEndian.Uint64(value[9:]))
	return r, r.mark > 0
}
