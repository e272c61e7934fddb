package ledger

import (
	"encoding/binary"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/limiter"
)

// Key identifies an entry. Its Algorithm is the entry's kind, and its Subject.Lo determines the partition.
type Key = limiter.CounterID

// The kinds of entries, apart from counters, whose kind is their algorithm. They are stored and
// must not change. A node keeps and replicates the kinds that it does not know.
const (
	// kindCallID says that a check with an ID was charged (callid.go).
	kindCallID limiter.Algorithm = 0x40 + iota
	// kindMarkedCharge and kindMarkedSettlement are receipts in the form of release 0.3 (marks.go).
	kindMarkedCharge
	kindMarkedSettlement
	// kindReceipt is an open or settled receipt (receipt.go).
	kindReceipt
	// kindTicket is the latest call of a node's slot (ticket.go).
	kindTicket
	// kindReset has the time of a counter's latest reset in Units (counter.go).
	kindReset
	// kindReceiptsSince has in Units the time since which the book has had every open receipt.
	kindReceiptsSince
	// kindDroppedUntil has in Units the time up to which a key's receipts or a partition's tickets were dropped to make room.
	kindDroppedUntil
	// kindHead and kindAncestors hold a book's version on disk (version.go).
	kindHead
	kindAncestors
	// kindEvent is a threshold event that has not been delivered (event.go).
	kindEvent

	// kindSavedSpans says of which checks restored backups had every open receipt (backup.go).
	kindSavedSpans limiter.Algorithm = 0x50
	// kindUsage has the closed periods of a counter, and its key (usageentry.go).
	kindUsage limiter.Algorithm = 0x51

	// asideBit is added on disk to the kinds of a book that is set aside (holding.go).
	asideBit limiter.Algorithm = 0x80
)

// Value is the content of an entry. The zero value means that there is no such entry.
type Value struct {
	// End is when the entry expires, in Unix ns of the cluster's clock.
	End int64
	// Units is a counter's usage. Other kinds keep their main number here.
	Units int64
	// Extra holds the further fields of the kind. A later release may append some.
	Extra string
	// single is the last field of most counters; see [Value.external].
	single singleStep
}

// never is the End of an entry that does not expire.
const never = limiter.LifetimeEnd

// Exists reports whether v is an entry, and not its absence.
func (v Value) Exists() bool { return v.End != 0 }

// Entry is a key with its value. In a list of changes, the zero Value deletes the key.
type Entry struct {
	Key Key
	Value
}

// Count returns e without its Extra.
func (e Entry) Count() limiter.WindowCount {
	return limiter.WindowCount{ID: e.Key, Window: limiter.Window{Used: e.Units, End: e.End}}
}

// isCall reports whether entries of a kind describe single calls, so that traffic determines their number.
func isCall(kind limiter.Algorithm) bool { return kind >= kindCallID && kind <= kindTicket }

// fields reads the numbers in a Value's Extra. Those that are missing are 0.
type fields struct{ rest string }

// next is binary.Uvarint for a string. A copy for that function would take longer than the decoding.
func (f *fields) next() (n uint64) {
	rest := f.rest
	for i := range min(len(rest), binary.MaxVarintLen64) {
		n |= uint64(rest[i]&0x7f) << (7 * i)
		if rest[i] < 0x80 {
			f.rest = rest[i+1:]
			return n
		}
	}
	f.rest = ""
	return 0
}

// signed reads a number that binary.AppendVarint has written.
func (f *fields) signed() int64 {
	n := f.next()
	return int64(n>>1) ^ -int64(n&1)
}

func (f *fields) skip(n int) {
	for range n {
		f.next()
	}
}

// text reads a string that follows its length.
func (f *fields) text() string {
	length := f.next()
	s := f.rest[:min(length, uint64(len(f.rest)))]
	f.rest = f.rest[len(s):]
	return s
}

func appendFields(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendText(b []byte, s string) []byte { return append(appendFields(b, uint64(len(s))), s...) }

// hashOf returns a hash that is the same on all nodes and in all releases.
func hashOf(numbers ...uint64) uint64 {
	var buf [64]byte
	return xxhash.Sum64(appendFields(buf[:0], numbers...))
}

func (m *Machine) partitionOf(s limiter.Subject) int {
	p, _ := bits.Mul64(s.Point(), uint64(len(m.holdings)))
	return int(p)
}

// partitionKey returns the key of an entry that belongs to a whole partition.
func (m *Machine) partitionKey(p int, kind limiter.Algorithm, tag uint64) Key {
	const inverseOfPoint = 0xf1de83e19937733d // undoes the multiplication in Subject.Point
	middle, _ := bits.Div64(uint64(p), 1<<63, uint64(len(m.holdings)))
	return Key{Subject: limiter.Subject{Lo: middle * inverseOfPoint}, Tag: tag, Algorithm: kind}
}
