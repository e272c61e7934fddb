package backupfile

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// maxExtraBytes bounds the Extra of an entry.
const maxExtraBytes = 64 << 10

// Entry is an entry of the ledger: a counter, a receipt, or a kind that this package need not know.
// The Algorithm of its ID is its kind.
type Entry struct {
	limiter.WindowCount
	// Extra holds the further fields of the kind.
	Extra string
}

// IsCount reports whether e is a counter.
func (e Entry) IsCount() bool { return e.ID.Algorithm.Windowed() }

// IsOpenReceipt reports whether e is a receipt that is not settled.
func (e Entry) IsOpenReceipt() bool {
	const kindReceipt, flagSettled = 0x43, 4 // as package ledger stores them
	return e.ID.Algorithm == kindReceipt && e.Used&flagSettled == 0
}

// Counts returns the counters among entries.
func Counts(entries []Entry) (counts []limiter.WindowCount) {
	for _, e := range entries {
		if e.IsCount() {
			counts = append(counts, e.WindowCount)
		}
	}
	return counts
}

// AppendEntry encodes e as a block of a file has it.
func AppendEntry(b []byte, e Entry) []byte {
	b = appendCount(b, &e.WindowCount)
	b = binary.AppendUvarint(b, uint64(len(e.Extra)))
	return append(b, e.Extra...)
}

// DecodeEntries appends what AppendEntry has encoded to entries.
func DecodeEntries(entries []Entry, b []byte) (all []Entry, ok bool) {
	for d := (codec.Reader{Rest: b}); len(d.Rest) > 0; {
		e := Entry{WindowCount: readCount(&d)}
		e.Extra = string(d.Take(d.Uvarint()))
		emptyCount := e.IsCount() && e.Used <= 0
		if d.Bad || e.End <= 0 || emptyCount || len(e.Extra) > maxExtraBytes {
			return nil, false
		}
		entries = append(entries, e)
	}
	return entries, true
}

// decodeCounts appends the content of a blockCounts to entries.
func decodeCounts(entries []Entry, b []byte) (all []Entry, ok bool) {
	for d := (codec.Reader{Rest: b}); len(d.Rest) > 0; {
		e := Entry{WindowCount: readCount(&d)}
		if d.Bad || !e.IsCount() || e.End <= 0 || e.Used <= 0 {
			return nil, false
		}
		entries = append(entries, e)
	}
	return entries, true
}

func appendCount(b []byte, c *limiter.WindowCount) []byte {
	b = binary.BigEndian.AppendUint64(appendSubject(b, c.ID.Subject), c.ID.Tag)
	b = binary.BigEndian.AppendUint64(append(b, byte(c.ID.Algorithm)), uint64(c.End))
	return binary.AppendUvarint(b, uint64(c.Used))
}

func readCount(d *codec.Reader) limiter.WindowCount {
	return limiter.WindowCount{
		ID:     limiter.CounterID{Subject: readSubject(d), Tag: d.BigUint64(), Algorithm: limiter.Algorithm(d.Uint8())},
		Window: limiter.Window{End: int64(d.BigUint64()), Used: int64(d.Uvarint())},
	}
}
