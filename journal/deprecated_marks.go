package journal

import (
	"iter"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// mark is the journal's state for one counter. It has no pointers, so that the garbage collector
// need not scan millions of them.
//
// A value to store moves from pending to writing when its commit starts, and to durable when that succeeds.
//
// Invariants:
//   - If pending is set, Counters.next is not empty. If writing is set, Counters.writing is not nil.
//     A caller can therefore wait for either value.
//   - A restored window is inherited.
type mark struct {
	end     int64 // the end of the window, in Unix ns
	counted int64 // the usage last reported for that window
	durable int64 // the usage that the disk covers in that window
	// writing is the value in the batch that is being written, and pending that in the next.
	writing, pending target
	// stale is set while the record on disk may hold more than durable, or
	// another window.
	stale bool
	// inherited is set if another process opened the window.
	inherited bool
	// restored is set if the window came back from the history.
	restored bool
}

// target is the value that a batch writes for a counter, plus 1, so that the zero value means no write.
type target int64

// noTarget means that the counter is not in the batch.
const noTarget target = 0

// targetOf returns the target that writes count as a counter's stored usage.
func targetOf(count int64) target { return target(count + 1) }

// count returns the value to write, or -1 for noTarget.
func (t target) count() int64 { return int64(t) - 1 }

// highest returns the largest value that is on disk, being written or scheduled.
func (m *mark) highest() int64 { return max(m.durable, m.writing.count(), m.pending.count()) }

// marks holds the marks of all counters. They are grouped by partition, because a partition's
// counters change owner together. Counters.mu guards them.
//
// Invariants:
//   - Each slot of a partition is either in its index or free.
//   - No partition in parts is empty, and count is the number of marks in all of them.
type marks struct {
	partition func(limiter.Subject) int
	parts     map[int]*partitionMarks
	count     int
}

type partitionMarks struct {
	index map[limiter.CounterID]uint32 // into slots
	slots []mark
	free  []uint32 // slots that are not in use
}

func newMarks(partition func(limiter.Subject) int) marks {
	return marks{partition: partition, parts: make(map[int]*partitionMarks)}
}

// get returns a counter's mark, or nil. The pointer is valid until the next add.
func (m *marks) get(id limiter.CounterID) *mark {
	if part := m.parts[m.partition(id.Subject)]; part != nil {
		if at, ok := part.index[id]; ok {
			return &part.slots[at]
		}
	}
	return nil
}

// add gives a mark to a counter that has none.
func (m *marks) add(id limiter.CounterID, one mark) *mark {
	p := m.partition(id.Subject)
	part := m.parts[p]
	if part == nil {
		part = &partitionMarks{index: make(map[limiter.CounterID]uint32)}
		m.parts[p] = part
	}

	at := part.takeSlot()
	part.index[id] = at
	part.slots[at] = one
	m.count++

	if invariants.Enabled {
		m.checkInvariants(p)
	}
	return &part.slots[at]
}

// takeSlot returns the index of a free slot, or of a new one.
func (p *partitionMarks) takeSlot() uint32 {
	if n := len(p.free); n > 0 {
		at := p.free[n-1]
		p.free = p.free[:n-1]
		return at
	}

	n := len(p.slots)
	if n == cap(p.slots) {
		// Grow by a quarter, to save memory. append would double the capacity.
		larger := make([]mark, n, n+n/4+1)
		copy(larger, p.slots)
		p.slots = larger
	}
	p.slots = p.slots[:n+1]
	return uint32(n)
}

// drop removes the mark of a counter that has one.
func (m *marks) drop(id limiter.CounterID) {
	p := m.partition(id.Subject)
	part := m.parts[p]
	part.free = append(part.free, part.index[id])
	delete(part.index, id)
	if len(part.index) == 0 {
		delete(m.parts, p)
	}
	m.count--

	if invariants.Enabled {
		m.checkInvariants(p)
	}
}

// inPartition returns the IDs of a partition's counters.
func (m *marks) inPartition(partition int) []limiter.CounterID {
	part := m.parts[partition]
	if part == nil {
		return []limiter.CounterID{}
	}
	return slices.AppendSeq(make([]limiter.CounterID, 0, len(part.index)), maps.Keys(part.index))
}

// all ranges over the marks in random order. The caller may drop the current one.
func (m *marks) all() iter.Seq2[limiter.CounterID, *mark] {
	return func(yield func(limiter.CounterID, *mark) bool) {
		for _, part := range m.parts {
			for id, at := range part.index {
				if !yield(id, &part.slots[at]) {
					return
				}
			}
		}
	}
}
