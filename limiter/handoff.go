package limiter

// Withdraw atomically closes a partition, removes its contents and returns them encoded:
// counters, cooldowns, concurrency leases, holds, receipts and the records that detect repeats. A table
// that receives the state through [Table.Deposit] gives the same results as this one would
// have. A concurrent call is either included in the state or fails with [ErrElsewhere].
// Withdraw also works on a closed partition, and returns nil for one that does not exist.
//
// Times in the state are relative to now, so the tables' clocks need not agree, except that
// windows use Instant.Wall. A counter takes about 40 bytes.
func (t *Table) Withdraw(now Instant, partition int) (state []byte) {
	return t.encodePartition(now, partition, nil, func(s *shard, match func(lo uint64) bool) {
		t.partitions.set(uint(partition), false)
		s.discard(match)
	})
}

// Discard closes a partition and removes its contents like [Table.Withdraw], but does not encode them.
func (t *Table) Discard(partition int) {
	if !t.partitions.exists(partition) {
		return
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	t.partitions.set(uint(partition), false)
	s.discard(t.partitions.matcher(partition))
}

// encodePartition encodes a partition without the given counters. It calls after while it
// still holds the lock under which it read the partition.
func (t *Table) encodePartition(now Instant, partition int, without []CounterID, after func(s *shard, match func(lo uint64) bool)) []byte {
	if !t.partitions.exists(partition) {
		return nil
	}

	match := t.partitions.matcher(partition)
	s := t.shard(uint(partition))
	s.mu.Lock()
	now = t.advance(s, now.clamp())
	s.sweepHolds(now) // turns expired loans into charges
	p := s.pack(now, match)
	defer p.recycle()
	after(s, match)
	s.mu.Unlock()

	p.dropWindows(without)
	return p.encode(now)
}

// Deposit merges an encoded state into a partition and opens it. If a counter exists on
// both sides, Deposit keeps the one that takes longer to reset or, for sliding logs and
// open windows, the one with more units. It is idempotent.
//
// Deposit may take the table beyond MaxKeys. The table then adds no new keys until it is
// below that bound again. With [TableOptions.Forget], later calls and sweeps forget the excess.
//
// It returns [ErrState], and changes nothing, if state is not a full state of this partition.
func (t *Table) Deposit(now Instant, partition int, state []byte) error {
	p, now, err := t.decode(now, partition, state)
	if err != nil {
		return err
	}
	defer p.recycle()
	if p.incremental {
		return ErrState // Deposit needs a full state
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()

	// If the partition is open here too, either side's count of a key may lose the merge. So a
	// conserved call counts as charged only if both sides have recorded it.
	if t.Has(partition) {
		s.batches.intersectConserved(uint(partition), p)
	}
	s.merge(now, uint(partition), p)
	t.partitions.set(uint(partition), true)
	return nil
}

// decode advances the clock of the partition's shard, parses state relative to that time,
// and returns the snapshot and the time.
func (t *Table) decode(now Instant, partition int, state []byte) (*snapshot, Instant, error) {
	if !t.partitions.exists(partition) {
		return nil, now, ErrState
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	now = t.advance(s, now.clamp())
	s.mu.Unlock()

	p, err := decode(now, state, &t.partitions, uint(partition))
	if err == nil && p.earlierCounters {
		t.earlierCounters.Store(true)
	}
	return p, now, err
}

// advance moves the shard's clock forward to at least now and returns it. s.mu must be held.
func (t *Table) advance(s *shard, now Instant) Instant {
	s.clock = t.clock.advance(now, s.clock)
	return s.clock
}
