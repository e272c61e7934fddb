package limiter

import "slices"

// maxPendingEdits bounds the memory of a shard whose changes are not collected for a long time.
const maxPendingEdits = 1 << 14

// recordEdit adds an edit to the pending changes. It is generic so that it allocates nothing while
// tracking is off.
func recordEdit[E listEdit](c *changes, id counterKey, e E) {
	if c == nil {
		return
	}

	o := c.other()
	o.edits = append(o.edits, counterEdit{counter: id, listEdit: e})
	if len(o.edits) >= maxPendingEdits {
		c.replaceEdits(func(uint64) bool { return true })
	}
}

// replaceEdits drops the pending edits of the subjects that match selects. Their lists are sent whole instead.
func (c *changes) replaceEdits(match func(lo uint64) bool) {
	if c == nil || c.others == nil {
		return
	}
	c.others.edits = slices.DeleteFunc(c.others.edits, func(e counterEdit) bool {
		if !match(e.counter.lo) {
			return false
		}
		addToSet(&c.others.lists, e.counter)
		return true
	})
}

// sendsWhole reports whether the next flush has a counter's whole lists.
func (c *changes) sendsWhole(id counterKey) bool {
	if c.others == nil {
		return false
	}
	_, whole := c.others.lists[id]
	return whole
}

// packEdits adds each pending edit to the snapshot of its subject, or has its lists sent whole.
func (c *changes) packEdits(snapshotOf func(lo uint64) *snapshot) {
	for _, e := range c.others.edits {
		p := snapshotOf(e.counter.lo)

		// A whole list already includes the edit, which a replica would then apply a second time.
		if p.takesEdits && !c.sendsWhole(e.counter) {
			p.edits = append(p.edits, e)
		} else {
			addToSet(&c.others.lists, e.counter)
		}
	}
}

// packChangedLog is packChanged for a log. It must be called after packEdits, so that its logSummary
// comes after the log's other edits.
func (s *shard) packChangedLog(now Instant, id counterKey, p *snapshot) {
	// A log that is missing or has expired keeps no units, which deletes it in the replica.
	summary := logSummary{expires: tickAt(now.Mono)}
	if at := s.cells.find(id.cellKey, SlidingLog); at >= 0 {
		e := s.cells.at(at)
		e.flags &^= dirty
		if !e.expires.passed(now.Mono) {
			summary = logSummary{units: loadLog(e.state).units, expires: e.expires, label: s.labelOf(e)}
		}
	}

	switch {
	case s.changes.sendsWhole(id):
		// packOthers adds the whole log.
	case p.takesEdits:
		p.edits = append(p.edits, counterEdit{counter: id, listEdit: summary})
	default:
		s.packLists(now, id, p)
	}
}

// packLists adds all lists of a counter to p.
func (s *shard) packLists(now Instant, id counterKey, p *snapshot) {
	if id.algorithm == Concurrency {
		s.packHolders(now, id, p)
		return
	}
	s.packCharges(id, p)

	// An open charge finds its log entry by its time. Each message shifts its times by its own delay,
	// so the log must travel in the same message as the charges.
	if id.algorithm == SlidingLog {
		at := s.cells.find(id.cellKey, SlidingLog)
		packed := false
		if at >= 0 {
			packed = s.packCell(now, s.cells.at(at), p)
		}
		if !packed {
			p.deleted = append(p.deleted, id)
		}
	}
}
