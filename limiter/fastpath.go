package limiter

// isSimpleTake reports whether c can use the fast path: it is a valid Take of one simple
// charge, without a receipt, loan, reservation, ID or thresholds. The fast path does not maintain the list of
// tentative charges, so c must neither make one nor declare any final; see [Call.FinalUpTo].
func (c *Call) isSimpleTake() bool {
	if c.Tentative || c.Reserve || c.FinalUpTo.Lo != 0 {
		return false
	}
	if c.Op != Take || len(c.Charges) != 1 {
		return false
	}
	if c.Receipt != (ReceiptID{}) || c.Loan.isSet() || c.ID != (CallID{}) {
		return false
	}

	// The fast path skips Call.validate, so an invalid charge must take the slow path for its error.
	only := &c.Charges[0]
	valid := only.Limit != nil && only.Limit.Algorithm.known() && only.Cost >= 0 && only.Origin <= OriginEnvoy
	return valid && only.isSimple() && !only.Limit.notifies() && !only.CooldownOnly
}

// takeFast is the fast path of [Table.Do] for a simple take. It charges nothing and returns
// false if the partition is closed, the table is full, or the shard has holds or pauses.
func (t *Table) takeFast(now Instant, call *Call, results []Result) (decided bool) {
	c := &call.Charges[0]
	partition := t.partitions.of(call.Subject.Lo)
	id := cellKeyOf(call.Subject, c.Tag)
	i := t.shardIndex(partition)

	// Load the cell while the lock is being taken. A shard of one group is likely to be cached.
	addresses := &t.addresses[i]
	if addresses.groups.Load() > 1 {
		addresses.prefetch(id.hash())
	}

	s := &t.shards[i]
	s.mu.Lock()
	if s.holds == nil && t.partitions.isOpen(partition) {
		now = t.advance(s, now)
		if !s.hasPauses(now) {
			err := s.takeOne(now, call, results)
			decided = err == nil
		}
	}
	if s.grown > 0 {
		t.unlockAndForget(s)
	} else {
		s.mu.Unlock()
	}
	return decided
}
