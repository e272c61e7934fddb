package store

import (
	"encoding/binary"
	"log/slog"

	"github.com/murmurate/murmurate/limiter"
)

// counterBucket holds the durable counters.
const counterBucket Bucket = "counters"

// The key of a counter's record is its ID: the subject and tag (big-endian), then the algorithm.
// The value is a version byte, then the window's end in Unix ns and the mark (little-endian).
// The entries of a node's ledger have the same key, and a shorter value (entryvalue.go).
const (
	counterVersion    = 1
	counterKeyBytes   = 8 + 8 + 8 + 1
	counterValueBytes = 1 + 8 + 8
)

// counter is a durable count in that form, which the history and older directories have. mark is the units used.
type counter struct {
	id        limiter.CounterID
	end, mark int64
}

// counterKey returns the key of a counter's record.
func counterKey(id limiter.CounterID) string {
	return string(appendCounterKey(make([]byte, 0, counterKeyBytes), id))
}

func appendCounterKey(b []byte, id limiter.CounterID) []byte {
	b = binary.BigEndian.AppendUint64(b, id.Subject.Hi)
	b = binary.BigEndian.AppendUint64(b, id.Subject.Lo)
	b = binary.BigEndian.AppendUint64(b, id.Tag)
	return append(b, byte(id.Algorithm))
}

// value encodes the record's value. It returns nil, which deletes the record, if the mark is 0.
func (r *counter) value() []byte {
	if r.mark == 0 {
		return nil
	}
	b := []byte{counterVersion}
	b = binary.LittleEndian.AppendUint64(b, uint64(r.end))
	return binary.LittleEndian.AppendUint64(b, uint64(r.mark))
}

// decodeCounter decodes a record. ok is false for a deletion, a later version or an invalid
// record. The ID is set whenever the key is valid.
func decodeCounter(key, value []byte) (r counter, ok bool) {
	if len(key) != counterKeyBytes {
		return r, false
	}
	r.id = limiter.CounterID{
		Subject:   limiter.Subject{Hi: binary.BigEndian.Uint64(key), Lo: binary.BigEndian.Uint64(key[8:])},
		Tag:       binary.BigEndian.Uint64(key[16:]),
		Algorithm: limiter.Algorithm(key[24]),
	}
	stored, _ := decodeValue(value)
	r.end = stored.End
	r.mark = stored.Units
	return r, r.mark > 0
}

// logUnknown reports the records that could not be decoded, if there are any.
func logUnknown(log *slog.Logger, count int) {
	if count > 0 {
		log.Error("ignoring durable counters in an unknown format; run the version that wrote them to use them", "counters", count)
	}
}
