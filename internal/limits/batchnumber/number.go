package batchnumber

// Places is how many calls of one sequence a batch can have.
const Places = 64

// Number identifies a reconciled call. The zero value means that the call has no number.
type Number struct {
	// Sequence identifies a series of batches from one sender.
	Sequence uint64
	// Batch rises within a sequence. Once an owner has applied a call, it takes every call of an
	// earlier batch for a repeat.
	Batch uint64
	// Place is the call's place in its batch. It is less than [Places].
	Place uint64
}

// holdID is assignable to and from limiter.HoldID. Package limiter imports this one.
type holdID = struct{ Hi, Lo uint64 }

// FromHold returns the number in the Hold field of a reconciled call.
func FromHold(hold holdID) Number {
	return Number{Sequence: hold.Hi, Batch: hold.Lo / Places, Place: hold.Lo % Places}
}

// ToHold returns the Hold field of a call with the number n.
func (n Number) ToHold() struct{ Hi, Lo uint64 } {
	return holdID{Hi: n.Sequence, Lo: n.Batch*Places + n.Place}
}

// IsZero reports whether n is the zero value.
func (n Number) IsZero() bool { return n == Number{} }
