package share

import "github.com/murmurate/murmurate/limiter"

// SequenceCalls is the number of calls that one batch can have under one sequence ID.
const SequenceCalls = limiter.BatchPlaces

// Sequence identifies calls of one partition whose batches must be charged in order. A sequence with
// an unanswered call must not join a new batch, or the owner would take that call for a repeat.
type Sequence uint16

// sequenceBits is the size of a Sequence.
const sequenceBits = 16

// Numbers numbers the calls of one source, as limiter.ForReconcile describes.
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
	return Batch{sender: n.Sender, serial: n.lastBatch, numbered: make(map[Sequence]uint64)}
}

// Next returns the number of another call of seq.
func (b Batch) Next(seq Sequence) limiter.BatchNumber {
	earlier := b.numbered[seq]
	b.numbered[seq]++

	// When the places of a sequence ID are used up, the batch goes on under another ID.
	filledIDs := earlier / SequenceCalls
	id := (filledIDs << sequenceBits) | uint64(seq)
	return limiter.BatchNumber{Sequence: b.sender ^ id, Batch: b.serial, Place: earlier % SequenceCalls}
}
