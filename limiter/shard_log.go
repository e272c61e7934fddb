package limiter

// eagerLogs reports whether a log takes its block with its first call. It must in a table that cannot
// forget: if that table filled up after a key's first call, it would have to refuse the second.
func (s *shard) eagerLogs() bool { return s.budget.groups == nil }

func (s *shard) newLogSlab() *logSlab { return &logSlab{eager: s.eagerLogs()} }

// logNeedsBlock reports whether a charge at the shard's time adds a block to g.
func (s *shard) logNeedsBlock(g callLog) bool {
	if g.units == 0 {
		return s.eagerLogs()
	}
	return s.logs.needsBlock(g, s.clock.Mono)
}

// pushToLog appends units to the log at e, and returns the number of blocks that this has added.
func (s *shard) pushToLog(e *slot, at, units int64) (added int) {
	if s.logs == nil {
		s.logs = s.newLogSlab()
	}

	blocksBefore := s.logs.used()
	before := loadLog(e.state)
	after := s.logs.push(before, at, units)
	e.state = after.state()

	// An entry's units are capped, so the replicas are told what was really added.
	if pushed := after.units - before.units; pushed > 0 {
		recordEdit(s.changes, e.counter(), logPushed{at: at, units: pushed, origin: e.origin()})
	}

	// The caller accounts for the blocks in MaxKeys. Only their origin and group are counted here.
	added = s.logs.used() - blocksBefore
	s.countBlocks(e, added)
	return added
}

// trimLog removes the entries that are at least one period old from the log at e, and
// returns the log.
func (s *shard) trimLog(e *slot, q *request) callLog {
	periodAgo := q.now.Mono - int64(q.limit.params().period)
	log, freed := s.logs.trim(loadLog(e.state), periodAgo)
	e.state = log.state()
	s.freeBlocks(e, freed)
	return log
}

// refundLogEntry removes up to units from the entry of an open charge, if the log at e still has it.
func (s *shard) refundLogEntry(e *slot, o *openCharge, units int64) {
	chargedAt := o.position.a
	removed := s.reduceLog(e, chargedAt, units)
	if removed > 0 {
		recordEdit(s.changes, e.counter(), logRefunded{receipt: o.id, units: removed})
	}
}

// refundNewestOfLog removes the newest units from the log at e, or all if it has fewer.
func (s *shard) refundNewestOfLog(e *slot, units int64) {
	recordEdit(s.changes, e.counter(), logRefunded{units: units})
	for units > 0 && !e.unused() {
		newest := s.logs.newestAt(loadLog(e.state))
		units -= s.reduceLog(e, newest, units)
	}
}

// reduceLog removes up to units from the entry with time at, and returns their number.
func (s *shard) reduceLog(e *slot, at, units int64) (removed int64) {
	before := loadLog(e.state)
	after, freed := s.logs.reduce(before, units, at)
	e.state = after.state()
	s.freeBlocks(e, freed)
	return before.units - after.units
}

// compactLogs copies the logs to a slab of just their size.
func (s *shard) compactLogs() {
	fresh := s.newLogSlab()
	for i := range s.slots.len() {
		if e := s.slots.at(i); s.slots.full(i) && e.algorithm() == SlidingLog {
			e.state = s.logs.copyTo(loadLog(e.state), fresh).state()
		}
	}
	s.logs = fresh
}
