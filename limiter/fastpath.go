package limiter

// isSimpleTake reports whether c can use the fast path: it is a valid Take of one simple
// charge, without a receipt, loan, ID or thresholds.
func (c *Call) isSimpleTake() bool {
	if c.Tentative || c.FinalUpTo.Lo != 0 {
		return false
	}
	if c.Op != Take || len(c.Charges) != 1 || c.Receipt != (ReceiptID{}) || c.Loan.isSet() || c.ID != (CallID{}) {
		return false
	}
	only := &c.Charges[0]
	return only.Limit != nil && only.Limit.Algorithm.known() && only.isSimple() && only.Cost >= 0 && only.Origin <= OriginEnvoy &&
		!only.Limit.notifies() && !only.CooldownOnly
}

// takeFast is the fast path of [Table.Do] for a simple take. It charges nothing and returns
// false if the partition is closed, the table is full, the shard has holds or pauses, or the
// deadline until has passed (see [Table.DoReserved]).
func (t *Table) takeFast(now Instant, until int64, call *Call, r *Result) (decided bool) {
	c := &call.Charges[0]
	partition := t.partitions.of(call.Subject.Lo)
	id := slotKeyOf(call.Subject, c.Tag)
	i := t.shardIndex(partition)
	if l := &t.addresses[i]; l.groups.Load() > 1 { // a smaller shard is likely to be cached
		l.prefetch(id.hash())
	}
	s := &t.shards[i]
	s.mu.Lock()
	if s.holds == nil && t.partitions.isOpen(partition) {
		now = t.advance(s, now)
		decided = now.Wall < until && !s.hasPauses(now) && s.takeOne(now, call, r) == nil
	}
	s.mu.Unlock()
	return decided
}

// windowWithRoom is the fast path of [Table.Preview] for a simple take. It returns the
// call's counter if that is durable, in an open window, and would be charged.
func (s *shard) windowWithRoom(now Instant, call *Call) (w Window, ok bool) {
	c := &call.Charges[0]
	at := s.find(call.Subject, c)
	if at < 0 || !c.Limit.Durable || !c.Limit.Algorithm.Windowed() {
		return w, false
	}
	e := s.slots.at(at)
	w = Window{Used: e.state.a, End: e.state.b}
	return w, w.Used > 0 && now.Wall < w.End && c.Cost > 0 && c.Cost <= min(c.Limit.Count, MaxCount)-w.Used
}
