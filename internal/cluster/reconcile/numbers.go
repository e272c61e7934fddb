package reconcile

import "github.com/murmurate/murmurate/limiter"

// SequenceCalls is the number of calls that one batch can have under one sequence ID.
const SequenceCalls = 64

// Sequence identifies calls of one partition whose batches must be charged in order. A sequence with
// an unanswered call must not join a new batch, or the owner would take that call for a repeat.
type Sequence uint16

// Numbers numbers the calls of one source, as [limiter.ForReconcile] describes.
type Numbers struct {
	// Sender is random, so that the sequence IDs of different sources and processes differ.
	Sender    uint64
	lastBatch uint64
}

// Batch numbers calls that are first sent together.
type Batch struct {
	sender, serial uint64
	numbered       map[Sequence]uint64
}

// NewBatch starts the next batch.
func (n *Numbers) NewBatch() Batch {
	n.lastBatch++
	return Batch{n.Sender, n.lastBatch, make(map[Sequence]uint64)}
}

// Next returns the number of another call of seq. Each further SequenceCalls calls use another sequence ID.
func (b Batch) Next(seq Sequence) limiter.HoldID {
	n := b.numbered[seq]
	b.numbered[seq]++
	return limiter.HoldID{
		Hi: b.sender ^ (n/SequenceCalls<<16 | uint64(seq)),
		Lo: b.serial*SequenceCalls + n%SequenceCalls,
	}
}
