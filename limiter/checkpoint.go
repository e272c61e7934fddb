package limiter

import "slices"

// markUnsaved records a change for [Table.Unsaved]. The lock of the changed shard must be held, so that a
// checkpoint which has just cleared the flag waits for the change.
func (b *budgets) markUnsaved() {
	if !b.unsaved.Load() { // a store at each call would make the processors contend for the cache line
		b.unsaved.Store(true)
	}
}

// Unsaved reports whether a counter, cooldown, pause or value has been changed or removed since the
// previous call. Call it before [Table.Checkpoint].
func (t *Table) Unsaved() bool { return t.budget.unsaved.Swap(false) }

// Checkpoint is like [Table.State] for a copy that is kept in case of a crash. It omits holds and
// concurrency leases. Most of those end soon after the copy is made, and would then only deny other calls.
func (t *Table) Checkpoint(now Instant, partition int) (state []byte) {
	if !t.partitions.exists(partition) {
		return nil
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	now = t.advance(s, now.clamp())
	p := s.pack(now, t.partitions.matcher(partition))
	defer p.recycle()
	s.mu.Unlock()

	p.holds = nil
	p.ended = nil
	p.holders = nil
	return p.encode(now)
}

// DepositExcept is like [Table.Deposit], but omits what the state has of the subjects whose Lo skip
// accepts. No call on the partition is decided between the first call of skip and the merge.
// It returns [ErrElsewhere] if the partition is closed.
func (t *Table) DepositExcept(now Instant, partition int, state []byte, skip func(lo uint64) bool) error {
	p, now, err := t.decode(now, partition, state)
	if err != nil {
		return err
	}
	defer p.recycle()
	if p.incremental {
		return ErrState
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.Has(partition) {
		return ErrElsewhere
	}

	p.cells = slices.DeleteFunc(p.cells, func(e labeledCell) bool { return skip(e.id.lo) })
	p.annexes = slices.DeleteFunc(p.annexes, func(a annex) bool { return skip(a.lo) })
	p.holds = slices.DeleteFunc(p.holds, func(h subjectHolds) bool { return skip(h.subject.Lo) })
	p.holders = slices.DeleteFunc(p.holders, func(h limitHolders) bool { return skip(h.lo) })
	p.charges = slices.DeleteFunc(p.charges, func(c counterCharges) bool { return skip(c.lo) })
	p.values = slices.DeleteFunc(p.values, func(v keyedValue) bool { return skip(v.key.Lo) })

	s.batches.intersectConserved(uint(partition), p)
	s.merge(now, uint(partition), p)
	return nil
}
