package limiter

// This file defines the number by which an owner recognizes a reconciled call that it has
// already applied.
//
// Package reconcile issues the numbers, and the table and the ledger record them. In between, a number
// travels in limiter.Call.Hold, as limiter.ForReconcile documents. That layout is part of the API, the
// peer protocol and the stored calls, so it never changes. Only this package converts it.

// BatchPlaces is how many calls of one sequence a batch can have.
const BatchPlaces = 64

// BatchNumber identifies a reconciled call. The zero value means that the call has no number.
type BatchNumber struct {
	// Sequence identifies a series of batches from one sender.
	Sequence uint64
	// Batch rises within a sequence. Once an owner has applied a call, it takes every call of an
	// earlier batch for a repeat.
	Batch uint64
	// Place is the call's place in its batch. It is less than [BatchPlaces].
	Place uint64
}

// holdID is assignable to and from limiter.HoldID. Package limiter imports this one.
type holdID = struct{ Hi, Lo uint64 }

// BatchNumberOf returns the number in the Hold field of a reconciled call.
func BatchNumberOf(hold holdID) BatchNumber {
	return BatchNumber{Sequence: hold.Hi, Batch: hold.Lo / BatchPlaces, Place: hold.Lo % BatchPlaces}
}

// ToHold returns the Hold field of a call with the number n.
func (n BatchNumber) ToHold() struct{ Hi, Lo uint64 } {
	return holdID{Hi: n.Sequence, Lo: n.Batch*BatchPlaces + n.Place}
}

// IsZero reports whether n is the zero value.
func (n BatchNumber) IsZero() bool { return n == BatchNumber{} }
