package keyspace

import (
	"time"
)

// Kind is the type of a [Value]. The numbers are stored, and never change.
type Kind uint8

// The kinds of values.
const (
	Missing Kind = iota
	// Integer is a string that is the decimal form of an int64.
	Integer
	String
	Hash
	List
	SortedSet
	Set
)

// Width returns the number of elements for each entry of a collection: a field, item or member.
func (k Kind) Width() int {
	if k == Hash {
		return 2
	}
	return 1
}

// prefix returns the number of bytes before the text of an element.
func (k Kind) prefix() int {
	if k == SortedSet {
		return scoreBytes
	}
	return 0
}

// The bounds of a [Value].
const (
	// MaxValueBytes bounds a string, and the text of each element of a collection.
	MaxValueBytes = 512 << 10
	// MaxEntries and MaxCollectionBytes bound a collection, which a handoff sends in one piece.
	MaxEntries         = 500_000
	MaxCollectionBytes = 32 << 20
)

// Value is what a key holds. The zero value is a missing key.
type Value struct {
	Kind Kind
	// Expires is set if End is an expiry that a client gave. Otherwise the table sets End, so that
	// the key is deleted once it has been unused for its maximum life.
	Expires bool
	// End is the Unix time, in ms, from which the key is missing.
	End int64
	// Int is the value of an Integer, and 0 for other kinds.
	Int int64
	// Data is the bytes of a String, or the encoded elements of a small collection. It must not
	// share memory with a larger or reused buffer.
	Data string
	// Tree holds the elements of a large collection, in place of Data.
	Tree *Tree
}

// FromCounter returns the value that equals a plain counter.
func FromCounter(c CounterState) Value {
	if c == (CounterState{}) {
		return Value{}
	}
	return Value{Kind: Integer, Expires: c.Expires, End: c.End, Int: c.Value}
}

// Counter returns a plain counter with the expiry and the Int of v.
func (v Value) Counter() CounterState {
	return CounterState{Value: v.Int, End: v.End, Expires: v.Expires}
}

// At returns v as it is at now, in Unix ns: missing if it has expired.
func (v Value) At(now int64) Value {
	if v.Kind == Missing || v.End <= now/int64(time.Millisecond) {
		return Value{}
	}
	return v
}

// Used returns v after a use at now, in Unix ns. A value without an expiry then lives for at least
// maxLife ms.
func (v Value) Used(now, maxLife int64) Value {
	if maxLife == 0 {
		maxLife = DefaultMaxLife
	}
	v.End = v.Counter().Prolonged(now, maxLife).End
	return v.At(now)
}
