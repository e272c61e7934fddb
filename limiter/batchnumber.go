package limiter

// This file defines the number by which an owner recognizes a reconciled call that it has
// already applied.
//
// Package share issues the numbers, and the table and the ledger record them. In between, a number
// travels in [Call.Number].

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

// Pack returns n as the two words that peers send and nodes store. That layout never changes, and only
// codecs need it.
func (n BatchNumber) Pack() (words struct{ Hi, Lo uint64 }) {
	words.Hi = n.Sequence
	words.Lo = n.Batch*BatchPlaces + n.Place
	return words
}

// UnpackBatchNumber reverses [BatchNumber.Pack].
func UnpackBatchNumber(words struct{ Hi, Lo uint64 }) BatchNumber {
	return BatchNumber{Sequence: words.Hi, Batch: words.Lo / BatchPlaces, Place: words.Lo % BatchPlaces}
}

// NeedsNumber reports whether c is a reconciled Confirm, Occupy or Refund, which must have a Number.
func (c *Call) NeedsNumber() bool {
	return c.Purpose == ForReconcile && (c.Op == Confirm || c.Op == Occupy || c.Op == Refund)
}

// IsZero reports whether n is the zero value.
func (n BatchNumber) IsZero() bool { return n == BatchNumber{} }
