package limiter

// logBlocksNeeded returns the number of blocks that a charge at the shard's time adds to g.
func (s *shard) logBlocksNeeded(g *callLog, l *Limit, cost int64) int {
	if g.units == 0 {
		return 0 // a log of one call has no block
	}
	return s.logs.blocksNeeded(g, s.logs.chargeUnder(l, g, s.clock.Mono, cost))
}

// takeFromLog evaluates q, the only charge of call, against the log at e, and charges it if it fits.
func (s *shard) takeFromLog(e *cell, call *Call, q *request, r *Result) error {
	// Trimming reads the oldest block, so the newest can load meanwhile.
	s.logs.prefetchNewest(loadLog(e.state))
	log := s.trimLog(e, q)
	fits := uint64(log.units)+q.units() <= q.limit.params().count
	if !fits || q.cost == 0 {
		s.logs.slidingLog(log, q, r)
		return nil
	}
	if !s.reserveForCall(q.now, call, s.logBlocksNeeded(&log, q.limit, q.cost)) {
		return ErrFull
	}
	s.admitToLog(e, q, r)
	return nil
}

// admitToLog charges an admitted request to the log at e, and fills r. The caller must have made room.
func (s *shard) admitToLog(e *cell, q *request, r *Result) {
	s.chargeLog(e, q)
	s.logs.slidingLog(loadLog(e.state), q, r)

	// The log already included this call, so its verdict was about one more call.
	r.admit(0)
}

// chargeLog adds q's cost to the log at e. The caller must have made room.
func (s *shard) chargeLog(e *cell, q *request) {
	log := loadLog(e.state)
	s.addToLog(e, &log, s.logs.chargeUnder(q.limit, &log, q.now.Mono, q.cost))
}

// addToLog applies c to log, which is the log at e, and returns the number of blocks that this has added.
func (s *shard) addToLog(e *cell, log *callLog, c logCharge) (added int) {
	if c.units == 0 { // the log or its entry is saturated
		return 0
	}
	if s.logs == nil {
		s.logs = new(logSlab)
	}

	pushed := logPushed{at: c.at, units: c.units, origin: e.origin()}
	movesEntry := c.joined > 0 && s.logs.newestAt(*log) != c.at
	if movesEntry {
		// No kind of edit moves an entry, so the entry is removed and pushed again.
		recordEdit(s.changes, e.counter(), logRefunded{units: c.joined})
		pushed.units += c.joined
	}
	recordEdit(s.changes, e.counter(), pushed)

	blocksBefore := s.logs.used()
	s.logs.add(log, c)
	e.state = log.state()

	// The caller accounts for the blocks in MaxKeys. Only their origin and group are counted here.
	added = s.logs.used() - blocksBefore
	s.countBlocks(e, added)
	return added
}

// trimLog removes the entries that are at least one period old from the log at e, and
// returns the log.
func (s *shard) trimLog(e *cell, q *request) callLog {
	periodAgo := q.now.Mono - int64(q.limit.params().period)
	log, freed := s.logs.trim(loadLog(e.state), periodAgo)
	e.state = log.state()
	s.freeBlocks(e, freed)
	return log
}

// refundLogCharge removes up to units of an open charge from the log at e, if they still count.
func (s *shard) refundLogCharge(now Instant, e *cell, l *Limit, o *openCharge, units int64) {
	chargedAt := logPositionOf(o.position).at
	if !l.hasCoarseLog() {
		s.refundLogEntry(e, o, units, chargedAt)
		return
	}

	// The entry of so old a charge may be gone, and the next one has the units of other calls.
	if chargedAt <= now.Mono-int64(l.params().period) {
		return
	}

	// Later calls may have moved the entry by a step, and by another at a new owner, whose steps
	// begin at other times.
	s.refundLogEntry(e, o, units, chargedAt+2*l.logStep())
}

// refundLogEntry removes up to units from the entry of an open charge. That is the first entry from
// the charge's time on, unless it is after latest.
func (s *shard) refundLogEntry(e *cell, o *openCharge, units, latest int64) {
	chargedAt := logPositionOf(o.position).at
	removed := s.reduceLog(e, units, chargedAt, latest)
	if removed > 0 {
		recordEdit(s.changes, e.counter(), logRefunded{receipt: o.id, units: removed})
	}
}

// refundNewestOfLog removes the newest units from the log at e, or all if it has fewer.
func (s *shard) refundNewestOfLog(e *cell, units int64) {
	recordEdit(s.changes, e.counter(), logRefunded{units: units})
	for units > 0 && !e.unused() {
		newest := s.logs.newestAt(loadLog(e.state))
		units -= s.reduceLog(e, units, newest, newest)
	}
}

// reduceLog removes up to units from the first entry whose time is in [from, to], and returns their number.
func (s *shard) reduceLog(e *cell, units, from, to int64) (removed int64) {
	before := loadLog(e.state)
	after, freed := s.logs.reduce(before, units, from, to)
	e.state = after.state()
	s.freeBlocks(e, freed)
	return before.units - after.units
}

// compactLogs copies the logs to a slab of just their size.
func (s *shard) compactLogs() {
	fresh := new(logSlab)
	for i := range s.cells.len() {
		if e := s.cells.at(i); s.cells.full(i) && e.algorithm() == SlidingLog {
			before := s.blocksOf(e)
			log := s.logs.copyTo(loadLog(e.state), fresh)
			e.state = log.state()

			// The copy begins at the start of a block, and is wide only if it still has to be.
			s.freeBlocks(e, before-fresh.blocksIn(log))
		}
	}
	s.logs = fresh
}
