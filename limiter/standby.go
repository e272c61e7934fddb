package limiter

import "math/bits"

// Copy is what Withdraw would give, and leaves the partition as it is. Changes
// of it that [Table.Changed] has not told yet are forgotten, as they are in the
// copy.
func (t *Table) Copy(now Instant, partition int) (state []byte) {
	return t.state(now, partition, (*shard).forgetChanges)
}

// Changed tells the changes of a table with Track since it was last asked: for
// each open partition that has any, the state of the counters that calls have
// changed, and of what is beside them. Counters that only expired are not told,
// as copies expire too. Nil forgets the changes.
//
// It costs next to nothing if there are none. It must not run twice at once, and
// holds no lock while it calls visit, which may keep the state.
func (t *Table) Changed(now Instant, visit func(partition int, state []byte)) {
	for i := range t.changed {
		if t.changed[i].Load() == 0 {
			continue
		}
		for word := t.changed[i].Swap(0); word != 0; word &= word - 1 {
			t.tellChanges(now.clamp(), &t.shards[i*64+bits.TrailingZeros64(word)], visit)
		}
	}
}

// News has a signal when there are changes that Changed has not told. Nil: they are
// not tracked.
func (t *Table) News() <-chan struct{} { return t.news }

// partitionChanges are those of one partition.
type partitionChanges struct {
	partition uint
	open      bool
	parcel
}

func (t *Table) tellChanges(now Instant, s *shard, visit func(partition int, state []byte)) {
	s.mu.Lock()
	now = t.advance(s, now)
	var all []*partitionChanges
	s.packChanges(now, func(lo uint64) *parcel {
		partition := t.partitions.of(lo)
		for _, p := range all { // a shard has few partitions, or few counters
			if p.partition == partition {
				return &p.parcel
			}
		}
		p := &partitionChanges{partition, t.partitions.isOpen(partition), parcel{changes: true}}
		all = append(all, p)
		return &p.parcel
	})
	s.mu.Unlock()
	for _, p := range all {
		if p.open && visit != nil {
			visit(int(p.partition), p.encode(now))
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
	p, now, err := t.decode(now, partition, state)
	if err != nil {
		return err
	}
	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.partitions.isOpen(uint(partition)) {
		return ErrOpen
	}
	if p.changes {
		s.discardTold(p)
	} else {
		s.discard(t.partitions.holding(partition))
	}
	s.merge(now, p)
	return nil
}

// Look answers a Peek by what there is of the subject, be its partition closed: by a
// copy. Every other call is answered in the same way, and changes nothing. The error is
// a [*CallError].
func (t *Table) Look(now Instant, call *Call, results []Result) error {
	if err := call.check(len(results)); err != nil {
		return err
	}
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	now = t.latest.after(now.clamp(), s.clock)
	s.clock = now
	s.lapseLoans(call.Subject, now)
	s.peek(now, call, results)
	return nil
}
