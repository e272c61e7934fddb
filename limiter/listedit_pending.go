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
	o.edits = append(o.edits, counterEdit{id, e})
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
		if p.takesEdits && !c.sendsWhole(e.counter) {
			p.edits = append(p.edits, e)
		} else {
			addToSet(&c.others.lists, e.counter)
		}
	}
}

// packChangedLog is packChanged for a log. It follows packEdits.
func (s *shard) packChangedLog(now Instant, id counterKey, p *snapshot) {
	kept := logKept{expires: tickAt(now.Mono)}
	if at := s.slots.find(id.slotKey, SlidingLog); at >= 0 {
		e := s.slots.at(at)
		e.flags &^= dirty
		if !e.expires.passed(now.Mono) {
			kept = logKept{loadLog(e.state).units, e.expires}
		}
	}
	switch {
	case s.changes.sendsWhole(id):
	case p.takesEdits:
		p.edits = append(p.edits, counterEdit{id, kept})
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

	// An open charge finds its log entry by its time. The two times stay equal only in one message.
	if id.algorithm == SlidingLog {
		at := s.slots.find(id.slotKey, SlidingLog)
		if at < 0 || !s.packSlot(now, s.slots.at(at), p) {
			p.deleted = append(p.deleted, id)
		}
	}
}
