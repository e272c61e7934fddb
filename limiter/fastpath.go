package limiter

// usual reports whether c is what nearly every call is: a well-formed Take of one plain
// limit, without a receipt, a loan or an ID.
func (c *Call) isSimpleTake() bool {
	if c.Op != Take || len(c.Charges) != 1 || c.Receipt != (ReceiptID{}) || c.Loan.isSet() || c.ID != (CallID{}) {
		return false
	}
	only := &c.Charges[0]
	return only.Limit != nil && only.Limit.Algorithm.known() && only.isSimple() && only.Cost >= 0 && only.Origin <= OriginEnvoy
}

// takeUsual is the short way of [Table.Do] for a usual call. If it reports false it has
// charged nothing: the partition is closed, the table full, there are holds to consider, or
// until, which is that of DoReserved, has come.
func (t *Table) takeFast(now Instant, until int64, call *Call, r *Result) (decided bool) {
	c, partition := &call.Charges[0], t.partitions.of(call.Subject.Lo)
	id, i := slotKeyOf(call.Subject, c.Tag), t.shardIndex(partition)
	if l := &t.addresses[i]; l.groups.Load() > 1 { // or the table is so small that it is at hand
		l.prefetch(id.hash())
	}
	s := &t.shards[i]
	s.mu.Lock()
	if s.holds == nil && t.partitions.isOpen(partition) {
		now = t.advance(s, now)
		decided = now.Wall < until && s.takeOne(now, call, r) == nil
	}
	s.mu.Unlock()
	return decided
}

// windowWithRoom is the short way of [Table.Preview] for a usual call. It returns the call's
// counter if that is durable, in an open window, and would be charged.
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
