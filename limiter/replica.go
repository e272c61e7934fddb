package limiter

import (
	"fmt"
	"math/bits"
	"slices"
	"sync"
)

// Copy returns a partition's encoded state like [Table.Withdraw], but leaves the partition
// in place. The copy includes the pending changes, so [Table.Changed] no longer reports
// them.
func (t *Table) Copy(now Instant, partition int) (state []byte) {
	return t.encodePartition(now, partition, nil, (*shard).forgetChanges)
}

// State is like [Table.Copy], but keeps the pending changes for [Table.Changed].
func (t *Table) State(now Instant, partition int) (state []byte) {
	return t.StateWithout(now, partition, nil)
}

// StateWithout is like [Table.State], but omits the given windowed counters. The receiver
// must already know them and pass them to [Table.UpdateWith].
func (t *Table) StateWithout(now Instant, partition int, counters []CounterID) (state []byte) {
	return t.encodePartition(now, partition, counters, func(s *shard, match func(lo uint64) bool) {
		s.changes.replaceEdits(match) // a replica that gets this state would apply them a second time
	})
}

// Changed calls visit with an incremental state for each open partition that has changed
// since the last call. It requires [TableOptions.Track]. Expiry is not reported, because
// replicas expire counters themselves. A nil visit discards the changes.
//
// Changed is cheap when nothing has changed. It must not be called concurrently with
// itself. It holds no lock while it calls visit, which may retain the state.
func (t *Table) Changed(now Instant, visit func(partition int, state []byte)) {
	t.Flush(now, FlushOptions{Visit: visit})
}

// Flush is like [Table.Changed], but can close a partition, and report edits in place of whole
// lists and values. It is for the node's replication, and cannot be used outside this module.
func (t *Table) Flush(now Instant, f FlushOptions) {
	if f.Closes {
		t.flushAndClose(now, &f)
		return
	}

	buffers := changeBufferPool.Get().(*changeBuffers)
	defer buffers.recycle()

	// Each word of t.changed has one bit for each of 64 shards.
	for i := range t.changed {
		if t.changed[i].Load() == 0 {
			continue
		}

		// Take the word's bits, and visit them from the lowest: word&(word-1) clears that one.
		shards := buffers.shards[:0]
		for word := t.changed[i].Swap(0); word != 0; word &= word - 1 {
			at := i*64 + bits.TrailingZeros64(word)
			t.prefetchShard(at)
			shards = append(shards, &t.shards[at])
		}

		for group := range slices.Chunk(shards, shardsPerPrefetch) {
			prefetchChanged(group)
			for _, s := range group {
				t.flushChanges(now.clamp(), s, &f, buffers)
			}
		}
	}
}

// flushAndClose closes f.Partition and reports the changes of its shard.
func (t *Table) flushAndClose(now Instant, f *FlushOptions) {
	if !t.partitions.exists(f.Partition) {
		return
	}
	if s := t.shard(uint(f.Partition)); s.changes != nil {
		t.flushChanges(now.clamp(), s, f, new(changeBuffers))
	} else {
		t.Close(f.Partition)
	}
}

// Track pauses or resumes change tracking in a table created with [TableOptions.Track].
// Pausing discards the pending changes. Track must not be called concurrently with
// [Table.Changed].
func (t *Table) Track(on bool) {
	if t.changed == nil {
		return
	}

	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		if !on {
			s.forgetChanges(func(uint64) bool { return true })
			s.changes = nil
		} else if s.changes == nil {
			s.changes = newChanges(t, i)
		}
		s.mu.Unlock()
	}

	if !on {
		for i := range t.changed {
			t.changed[i].Store(0)
		}
	}
}

// News returns a channel that receives a value when [Table.Changed] has changes to report.
// It returns nil without [TableOptions.Track].
func (t *Table) News() <-chan struct{} { return t.news }

// partitionChanges is the incremental snapshot of one partition.
type partitionChanges struct {
	partition uint
	open      bool
	snapshot
}

// changeBuffers is the memory that one call of Changed reuses across shards.
type changeBuffers struct {
	partitions []*partitionChanges
	used       int // how many of partitions belong to the current shard
	// states is spare capacity for encoding. Bytes already returned are never overwritten.
	states []byte
	// shards has room for those of one word of Table.changed.
	shards [64]*shard
}

// changeBufferPool saves allocations for the calls that wait for a replica, each of which causes a flush.
var changeBufferPool = sync.Pool{New: func() any { return new(changeBuffers) }}

func (r *changeBuffers) recycle() {
	for _, p := range r.partitions {
		p.values = nil // the pool must not keep their contents alive
		p.reset()
	}
	clear(r.shards[:])
	changeBufferPool.Put(r)
}

// next returns an empty incremental snapshot for a partition, reusing one if possible.
func (r *changeBuffers) next(partition uint, open bool) *snapshot {
	if r.used == len(r.partitions) {
		r.partitions = append(r.partitions, new(partitionChanges))
	}
	p := r.partitions[r.used]
	p.reset()
	p.partition = partition
	p.open = open
	p.incremental = true
	r.used++
	return &p.snapshot
}

// encode returns the encoding of p. It uses the unused end of r.states, so that many states
// share one allocation. The caller may retain the result.
func (r *changeBuffers) encode(p *snapshot, now Instant) []byte {
	const spareRecords = 32 // room for the states that follow

	// The size is only an estimate. If it is too low, append grows the buffer.
	records := len(p.cells) + len(p.edits)
	if cap(r.states) < 2*cellBytes*(1+records) {
		r.states = make([]byte, 0, cellBytes*(spareRecords+records))
	}

	state := p.append(r.states, now)
	r.states = state[len(state):]
	return slices.Clip(state) // so that appending to it cannot overwrite the next state
}

// flushChanges passes a shard's pending changes to f.Visit. If f closes a partition, that happens
// under the same lock that collects the changes.
func (t *Table) flushChanges(now Instant, s *shard, f *FlushOptions, buffers *changeBuffers) {
	s.mu.Lock()
	now = t.advance(s, now)
	buffers.used = 0

	s.packChanges(now, func(lo uint64) *snapshot {
		partition := t.partitions.of(lo)
		for _, p := range buffers.partitions[:buffers.used] { // a shard has few partitions, or few counters
			if p.partition == partition {
				return &p.snapshot
			}
		}

		p := buffers.next(partition, t.partitions.isOpen(partition))
		p.takesEdits = f.TakesEdits != nil && f.TakesEdits(int(partition))
		p.final = f.Closes && f.Partition == int(partition)
		return p
	})
	if f.Closes {
		t.partitions.set(uint(f.Partition), false)
	}
	s.mu.Unlock()

	for _, p := range buffers.partitions[:buffers.used] {
		// Updating a replica records changes too, but only the owner of a partition reports them.
		if p.open && f.Visit != nil {
			f.Visit(int(p.partition), buffers.encode(&p.snapshot, now))
		}
	}
}

// Update applies a state to the replica of a partition, which must be closed and stays
// closed. A state from [Table.Copy] replaces the whole partition, and leaves it without
// pending changes. A state from [Table.Changed] overwrites only the entries that it contains,
// so applying it twice is harmless.
//
// Update may take the table beyond MaxKeys. It returns [ErrOpen] if the partition is open
// and [ErrState] if the state is invalid, and then changes nothing.
func (t *Table) Update(now Instant, partition int, state []byte) error {
	return t.UpdateWith(now, partition, state, nil)
}

// UpdateWith is like [Table.Update] for a state from [Table.StateWithout] and the counters
// that it omits. It ignores counters that are not windowed, have ended or belong to another
// partition.
func (t *Table) UpdateWith(now Instant, partition int, state []byte, counters []WindowCount) error {
	p, now, err := t.decode(now, partition, state)
	if err != nil {
		return err
	}
	defer p.recycle()

	for _, c := range counters {
		inUse := c.Used > 0 && c.End > now.Wall
		inPartition := t.partitions.of(c.ID.Subject.Lo) == uint(partition)
		if c.ID.Algorithm.Windowed() && inUse && inPartition {
			p.addWindow(now, c)
		}
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()

	if t.partitions.isOpen(uint(partition)) {
		return ErrOpen
	}

	if !p.incremental {
		match := t.partitions.matcher(partition)
		s.discard(match)
		s.merge(now, uint(partition), p)
		// If this table becomes the owner, its replicas start from a whole state too.
		s.forgetChanges(match)
		return nil
	}

	s.discardReplaced(p)
	s.merge(now, uint(partition), p)
	s.applyEdits(now, p)
	if len(p.edits) > 0 {
		s.budget.markUnsaved()
	}
	if p.missed {
		return errMissed
	}
	return nil
}

// errMissed is returned only for the edits of [Table.Flush]. The rest of such a state has been applied.
var errMissed = fmt.Errorf("%w: it edits something that the replica lacks", ErrState)

// Look evaluates call as a [Peek], whatever its Op. Unlike [Table.Do] it also works on a
// closed partition, so it can read a replica. Any error is a [*CallError].
func (t *Table) Look(now Instant, call *Call, results []Result) error {
	if err := call.validate(len(results)); err != nil {
		return err
	}

	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	now = t.advance(s, now.clamp())

	if call.Op == Update {
		s.readCounter(now, call, results)
		return nil
	}
	if call.Op == Execute {
		s.readValues(now, call, results)
		return nil
	}

	s.expireLoans(call.Subject, now)
	s.peek(now, call, results)
	return nil
}
