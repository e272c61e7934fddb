package keyspace

import (
	"time"

	"github.com/murmurate/murmurate/internal/counter"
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
)

// MaxValueBytes bounds [Value.Data].
const MaxValueBytes = 512 << 10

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
	// Data is the bytes of a String, or the encoded elements of a collection. It must not share
	// memory with a larger or reused buffer.
	Data string
}

// FromCounter returns the value that equals a plain counter.
func FromCounter(c counter.State) Value {
	if c == (counter.State{}) {
		return Value{}
	}
	return Value{Kind: Integer, Expires: c.Expires, End: c.End, Int: c.Value}
}

// Counter returns a plain counter with the expiry and the Int of v.
func (v Value) Counter() counter.State {
	return counter.State{Value: v.Int, End: v.End, Expires: v.Expires}
}

// At returns v as it is at now, in Unix ns: missing if it has expired.
func (v Value) At(now int64) Value {
	if v.Kind == Missing || v.End <= now/int64(time.Millisecond) {
		return Value{}
	}
	return v
}

// Used returns v after a use at now, in Unix ns. A value without an expiry then lives for at least
// maxLife ms. It gets a sixteenth more, so that most reads change nothing.
func (v Value) Used(now, maxLife int64) Value {
	if maxLife == 0 {
		maxLife = counter.DefaultMaxLife
	}
	if end := now/int64(time.Millisecond) + maxLife; !v.Expires && v.End < end {
		v.End = end + maxLife/16
	}
	return v.At(now)
}
