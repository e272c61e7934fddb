package limiter

// Withdraw closes a partition and takes everything out of the table that
// belongs to it, in one step: counters, cool-downs, leases, holds and receipts,
// those included that have ended and must be remembered. The state is for the
// [Table.Deposit] of another table, which then answers as this one would have
// done. A call is in the state or gets [ErrElsewhere]. A closed partition gives
// what was left or put there; one that does not exist gives nil.
//
// Times in a state are relative to now, so the clocks of two tables need not
// agree; only windows go by Instant.Wall, which names them. The state takes some
// 40 bytes for a counter.
func (t *Table) Withdraw(now Instant, partition int) (state []byte) {
	return t.encodePartition(now, partition, nil, func(s *shard, match func(lo uint64) bool) {
		t.partitions.set(uint(partition), false)
		s.discard(match)
	})
}

// state packs a partition without the given counters, and calls then under the same lock.
func (t *Table) encodePartition(now Instant, partition int, without []CounterID, after func(s *shard, match func(lo uint64) bool)) []byte {
	if !t.partitions.exists(partition) {
		return nil
	}
	match := t.partitions.matcher(partition)
	s := t.shard(uint(partition))
	s.mu.Lock()
	now = t.advance(s, now.clamp())
	s.sweepHolds(now) // a loan that is over goes as the charge that it is
	p := s.pack(now, match)
	after(s, match)
	s.mu.Unlock()
	p.dropWindows(without)
	return p.encode(now)
}

// Deposit adds a state to what there is of its partition, and opens that. If
// both have the same counter, the one counts that takes longer until it is as if
// unused, of two sliding logs the longer one, and of two open windows the fuller
// one. Doing it twice changes nothing.
//
// It never refuses for want of room: a table can exceed its MaxKeys by what
// others hand over, and takes no new keys until it is below them again.
//
// [ErrState]: the bytes are no state of this partition, and nothing changed.
func (t *Table) Deposit(now Instant, partition int, state []byte) error {
	p, now, err := t.decode(now, partition, state)
	if err != nil {
		return err
	}
	defer p.recycle()
	if p.incremental {
		return ErrState // without what has not changed
	}
	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.Has(partition) {
		s.intersectConserved(uint(partition), p)
	}
	s.merge(now, uint(partition), p)
	t.partitions.set(uint(partition), true)
	return nil
}

// decode reads a partition's state by the clock of its shard, of which it
// returns the time.
func (t *Table) decode(now Instant, partition int, state []byte) (*snapshot, Instant, error) {
	if !t.partitions.exists(partition) {
		return nil, now, ErrState
	}
	s := t.shard(uint(partition))
	s.mu.Lock()
	now = t.advance(s, now.clamp())
	s.mu.Unlock()
	p, err := decode(now, state, t.partitions.matcher(partition))
	return p, now, err
}

// advance brings now to a shard's clock, which is locked, and returns what that
// then shows.
func (t *Table) advance(s *shard, now Instant) Instant {
	s.clock = t.clock.advance(now, s.clock)
	return s.clock
}
