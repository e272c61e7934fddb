package share

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
)

// valueCopies holds the values on which programs run while their owner is unreachable. A copy starts
// from a replica's value, if one answers. Nothing can be reconciled, so the copies of a partition are
// dropped as soon as an owner runs a program of that partition again.
type valueCopies struct {
	mu    sync.Mutex
	table *limiter.Table // nil until the first outage
	inUse [ring.Partitions]atomic.Bool
	turns cluster.ProgramTurns
}

// A note is a fact about a key that expires. It is stored in the table of copies as a value of its
// own, under the key's Subject.Hi XOR one of these constants.
const (
	// copiedNote lives as long as the replica's value that was copied, so that a key which is deleted
	// here is not copied again.
	copiedNote = 0x636f70696564
	// valueNote says that a replica has a value, and not a plain counter.
	valueNote = 0x76616c7565
)

// execute runs an Execute on the copies. It may block for a slow program.
func (s *Share) execute(call *limiter.Call, results []limiter.Result) error {
	s.noteUse(limiter.Take)
	defer markShare(results)
	step := func() error { return s.stepOnCopies(call, results) }
	if err := step(); err != nil {
		return err
	}
	if call.Program.Status != keyspace.Busy {
		return nil
	}
	return s.copies.turns.Finish(call.Program, call.Subject.Lo, timing.Deadline, step)
}

// stepOnCopies submits an Execute to the table of copies once. It does not wait for a slow program.
func (s *Share) stepOnCopies(call *limiter.Call, results []limiter.Result) error {
	c := &s.copies
	now := s.clock.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.table == nil {
		maxKeys := (s.table.Options().MaxKeys + 1) / 2
		c.table = limiter.NewTable(limiter.TableOptions{MaxKeys: maxKeys, Partitions: ring.Partitions})
	}
	c.inUse[ring.Partition(call.Subject.Point())].Store(true)
	c.table.Sweep(now, 1) // nothing else sweeps this table
	return c.table.Do(now, call, results)
}

// dropCopies forgets the copies in the partition of subject.
func (s *Share) dropCopies(subject limiter.Subject) {
	c := &s.copies
	p := ring.Partition(subject.Point())
	if !c.inUse[p].Load() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.Discard(p)
	c.table.Open(p)
	c.inUse[p].Store(false)
}

// editor is a keyspace.Runner that changes a copy and its note.
type editor func(value, note *keyspace.Value)

// Run implements keyspace.Runner.
func (edit editor) Run(p *keyspace.Program, _ time.Duration) bool {
	edit(&p.Values[0], &p.Values[1])
	return true
}

// editCopy runs edit on the copy of key and on one of its notes, as one step.
func (s *Share) editCopy(key limiter.Subject, note uint64, edit editor) {
	program := &keyspace.Program{Keys: []uint64{key.Hi, key.Hi ^ note}, Runner: edit}
	call := limiter.NewExecute(key.Lo, program)
	_ = s.stepOnCopies(&call, make([]limiter.Result, 1)) // without room, the key starts empty
}

// noteUntil returns a note that expires at end, in Unix ms.
func noteUntil(end int64) keyspace.Value {
	return keyspace.Value{Kind: keyspace.Integer, Expires: true, End: end}
}

// learnValues copies the values that a replica has answered peek with, for the keys that have no copy.
func (s *Share) learnValues(peek *limiter.Call) {
	answer := codec.Reader{Rest: peek.Program.Reply}
	for _, key := range peek.Program.Keys {
		theirs := keyspace.ReadValue(&answer)
		if answer.Bad || theirs.Kind == keyspace.Missing {
			continue
		}
		s.editCopy(limiter.Subject{Hi: key, Lo: peek.Subject.Lo}, copiedNote, func(value, note *keyspace.Value) {
			if value.Kind == keyspace.Missing && note.Kind == keyspace.Missing {
				*value = theirs
				*note = noteUntil(theirs.End)
			}
		})
	}
}

// noteValue records that key is not a plain counter, for the Update that has asked a replica.
func (s *Share) noteValue(key limiter.Subject) {
	end := (time.Duration(s.clock.Now().Wall) + 2*timing.Deadline).Milliseconds()
	s.editCopy(key, valueNote, func(_, note *keyspace.Value) { *note = noteUntil(end) })
}

// isValue reports whether key is known to be not a plain counter.
func (s *Share) isValue(key limiter.Subject) (is bool) {
	if s.copies.inUse[ring.Partition(key.Point())].Load() {
		s.editCopy(key, valueNote, func(value, note *keyspace.Value) {
			is = value.Kind != keyspace.Missing || note.Kind != keyspace.Missing
		})
	}
	return is
}
