package limiter

import (
	"math/bits"
	"slices"
)

// Copy is what Withdraw would give, and leaves the partition as it is. Changes
// of it that [Table.Changed] has not told yet are forgotten, as they are in the
// copy.
func (t *Table) Copy(now Instant, partition int) (state []byte) {
	return t.encodePartition(now, partition, nil, (*shard).forgetChanges)
}

// State is Copy, except that [Table.Changed] still tells the changes that it includes.
func (t *Table) State(now Instant, partition int) (state []byte) {
	return t.StateWithout(now, partition, nil)
}

// StateWithout is State without some windowed counters, for a receiver that knows them
// and calls [Table.UpdateWith].
func (t *Table) StateWithout(now Instant, partition int, counters []CounterID) (state []byte) {
	return t.encodePartition(now, partition, counters, func(*shard, func(uint64) bool) {})
}

// Changed tells the changes of a table with Track since it was last asked: for
// each open partition that has any, the state of the counters that calls have
// changed, and of what is beside them. Counters that only expired are not told,
// as copies expire too. Nil forgets the changes.
//
// It costs next to nothing if there are none. It must not run twice at once, and
// holds no lock while it calls visit, which may keep the state.
func (t *Table) Changed(now Instant, visit func(partition int, state []byte)) {
	var buffers changeBuffers
	for i := range t.changed {
		if t.changed[i].Load() == 0 {
			continue
		}
		shards := make([]*shard, 0, 64)
		for word := t.changed[i].Swap(0); word != 0; word &= word - 1 {
			at := i*64 + bits.TrailingZeros64(word)
			t.prefetchShard(at)
			shards = append(shards, &t.shards[at])
		}
		for _, s := range shards {
			s.prefetchChanged()
		}
		for _, s := range shards {
			t.flushChanges(now.clamp(), s, -1, &buffers, visit)
		}
	}
}

// CloseChanged is [Table.Close] for a table that notes changes. It tells the partition's last
// ones as [Table.Changed] would, and perhaps some of other partitions. It must not run
// beside Changed or Track.
func (t *Table) CloseChanged(now Instant, partition int, visit func(partition int, state []byte)) {
	if !t.partitions.exists(partition) {
		return
	}
	if s := t.shard(uint(partition)); s.changes != nil {
		t.flushChanges(now.clamp(), s, partition, new(changeBuffers), visit)
	} else {
		t.Close(partition)
	}
}

// Track has a table that was made with Track stop noting changes, while there is nobody to
// tell them, or begin again. It must not run beside Changed.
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
	for i := 0; !on && i < len(t.changed); i++ {
		t.changed[i].Store(0)
	}
}

// News has a signal when there are changes that Changed has not told. Nil: they are
// not tracked.
func (t *Table) News() <-chan struct{} { return t.news }

// partitionChanges are those of one partition.
type partitionChanges struct {
	partition uint
	open      bool
	snapshot
}

// changesRoom is the memory that one call of Changed uses from shard to shard: most
// partitions have a change or two.
type changeBuffers struct {
	partitions []*partitionChanges
	used       int
	// states has room for the next ones. What was given away is never written again.
	states []byte
}

func (r *changeBuffers) next(partition uint, open bool) *snapshot {
	if r.used == len(r.partitions) {
		r.partitions = append(r.partitions, new(partitionChanges))
	}
	p := r.partitions[r.used]
	*p = partitionChanges{partition, open, snapshot{incremental: true, slots: p.slots[:0]}}
	r.used++
	return &p.snapshot
}

func (r *changeBuffers) encode(p *snapshot, now Instant) []byte {
	if cap(r.states) < 2*slotBytes*(1+len(p.slots)) {
		r.states = make([]byte, 0, slotBytes*(32+len(p.slots)))
	}
	state := p.append(r.states, now)
	r.states = state[len(state):]
	return slices.Clip(state)
}

// tellChanges tells those of a shard. In the same step it closes a partition, unless that is -1.
func (t *Table) flushChanges(now Instant, s *shard, closing int, buffers *changeBuffers, visit func(partition int, state []byte)) {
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
		return buffers.next(partition, t.partitions.isOpen(partition))
	})
	if closing >= 0 {
		t.partitions.set(uint(closing), false)
	}
	s.mu.Unlock()
	for _, p := range buffers.partitions[:buffers.used] {
		if p.open && visit != nil {
			visit(int(p.partition), buffers.encode(&p.snapshot, now))
		}
	}
}

// Update brings the copy of a closed partition up to date, which stays closed.
// A state of [Table.Copy] replaces all that is there. One of [Table.Changed]
// replaces what it tells, whatever is there, so it may come twice, and the last
// of several suffices.
//
// It never refuses for want of room, as Deposit does not. [ErrOpen]: the
// partition is open. [ErrState]: the bytes are no state of this partition. With
// either, nothing changed.
func (t *Table) Update(now Instant, partition int, state []byte) error {
	return t.UpdateWith(now, partition, state, nil)
}

// UpdateWith is Update for a state of [Table.StateWithout] and the counters that it lacks.
// It ignores those that are not windowed, have ended or belong to another partition.
func (t *Table) UpdateWith(now Instant, partition int, state []byte, counters []WindowCount) error {
	p, now, err := t.decode(now, partition, state)
	if err != nil {
		return err
	}
	defer p.recycle()
	for _, c := range counters {
		if c.ID.Algorithm.Windowed() && c.Used > 0 && c.End > now.Wall && t.partitions.of(c.ID.Subject.Lo) == uint(partition) {
			p.addWindow(now, c)
		}
	}
	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.partitions.isOpen(uint(partition)) {
		return ErrOpen
	}
	if p.incremental {
		s.discardReplaced(p)
	} else {
		s.discard(t.partitions.matcher(partition))
	}
	s.merge(now, uint(partition), p)
	return nil
}

// Look answers a Peek by what there is of the subject, be its partition closed: by a
// copy. Every other call is answered in the same way, and changes nothing. The error is
// a [*CallError].
func (t *Table) Look(now Instant, call *Call, results []Result) error {
	if err := call.validate(len(results)); err != nil {
		return err
	}
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	now = t.clock.advance(now.clamp(), s.clock)
	s.clock = now
	if call.Op == Update {
		s.readCounter(now, call.Subject, results)
		return nil
	}
	s.expireLoans(call.Subject, now)
	s.peek(now, call, results)
	return nil
}
