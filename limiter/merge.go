package limiter

import (
	"cmp"
	"slices"
)

// merge merges p into the shard, even if that exceeds the table's bounds.
func (s *shard) merge(now Instant, partition uint, p *snapshot) {
	if !s.slots.hasRoom(len(p.slots)) {
		s.rebuild(now, len(p.slots))
	}
	for i := range p.slots {
		s.mergeSlot(now, &p.slots[i], p)
	}
	for i := range p.annexes {
		s.mergeAnnex(&p.annexes[i])
	}
	if len(p.holds)+len(p.ended) > 0 {
		s.mergeHolds(p)
	}
	for _, h := range p.holders {
		var existing []holder
		if s.holders != nil {
			existing = s.holders.byCounter[h.counterKey]
		}
		if all := unionHolders(existing, h.holders); len(all) > 0 {
			s.budget.add(len(all) - len(existing))
			s.setHolders(h.counterKey, all)
			s.changes.addList(h.counterKey)
		}
	}
	if len(p.charges)+len(p.settled) > 0 {
		s.mergeReceipts(p)
	}
	for _, b := range p.batches {
		s.mergeBatch(partition, b)
	}
	s.mergeIDs(now, p)
	for i := range p.values {
		s.mergeValue(now, &p.values[i], p)
	}
}

// mergeSlot copies e, a slot of p, into the shard. It replaces a live counter only if e
// outlasts it or p is incremental.
func (s *shard) mergeSlot(now Instant, e *slot, p *snapshot) {
	at := s.slots.find(e.id, e.algorithm)
	switch {
	case at < 0:
		at = s.insert(e.id, e.algorithm, e.origin())
		s.budget.add(1)
	case !p.incremental && !s.slots.at(at).expires.passed(now.Mono) && !e.outlasts(s.slots.at(at), now):
		return
	case e.algorithm == SlidingLog:
		s.budget.free(s.slots.at(at).origin(), s.logs.drop(loadLog(s.slots.at(at).state)))
	}
	to := s.slots.at(at)
	if e.algorithm.Windowed() && !p.incremental {
		e.state = to.state.withWindow(e.state.a, e.state.b)
	}
	to.state = e.state
	to.expires = e.expires
	to.pace = e.pace
	s.trackPause(to)
	to.flags = to.flags&^(lowered|raised) | e.flags&(lowered|raised)
	s.setOrigin(to, max(to.origin(), e.origin())) // an earlier release drops the origin
	s.markDirty(to)
	if e.algorithm == SlidingLog {
		if s.logs == nil {
			s.logs = new(logSlab)
		}
		s.changes.addList(e.counter())
		used := s.logs.used()
		to.state = p.logs.copyTo(loadLog(e.state), s.logs).state()
		s.budget.add(s.logs.used() - used)
		s.budget.entries[to.origin()].Add(int64(s.logs.used() - used))
	}
}

// outlasts reports whether a merge should prefer e to other, a copy of the same counter.
// The copy that takes longer to reset wins. Higher usage decides a tie, and decides between
// two open windows, as when each side of a network split has opened its own.
func (e *slot) outlasts(other *slot, now Instant) bool {
	a := &e.state
	b := &other.state
	switch e.algorithm {
	case TokenBucket, LeakyBucket:
		debt := cmp.Or(cmp.Compare(a.a, b.a), cmp.Compare(a.b, b.b))
		last := cmp.Compare(a.c, b.c)
		expires := cmp.Compare(e.expires, other.expires) // coarse, and rounded up by each transfer
		if debt*last >= 0 {                              // debt and time agree on the order, whatever the rate
			return cmp.Or(debt, last, expires) > 0
		}
		return cmp.Or(expires, debt) > 0
	case SlidingWindow:
		if isCounter(a) && isCounter(b) {
			return unpackCounter(*a).Outranks(unpackCounter(*b), now.Wall)
		}
		return cmp.Or(cmp.Compare(a.a, b.a), cmp.Compare(a.b, b.b), cmp.Compare(a.c, b.c)) > 0
	case SlidingLog:
		return a.a > b.a
	case FixedWindow, Quota:
		if min(a.b, b.b) > now.Wall && a.a != b.a {
			return a.a > b.a
		}
		return cmp.Or(cmp.Compare(a.b, b.b), cmp.Compare(a.a, b.a)) > 0
	default: // a cooldown
		return a.a+a.b > b.a+b.b
	}
}

// unionHolders merges two lists into one sorted by expiry. A lease in both keeps its later expiry.
func unionHolders(existing, more []holder) []holder {
	all := slices.Concat(existing, more)
	slices.SortStableFunc(all, func(a, b holder) int { return cmp.Compare(b.expires, a.expires) })
	known := make(map[LeaseID]struct{}, len(all))
	all = slices.DeleteFunc(all, func(h holder) bool {
		_, duplicate := known[h.lease]
		known[h.lease] = struct{}{}
		return duplicate
	})
	slices.Reverse(all)
	return all
}

// mergeHolds adds the open and ended holds of p that the shard does not have.
func (s *shard) mergeHolds(p *snapshot) {
	if s.holds == nil {
		s.holds = newHoldStore()
	}
	b := s.holds
	for _, h := range p.ended {
		if !b.hasEnded(h.id) {
			b.insertEnded(h)
			s.changes.addEnded(h)
		}
	}
	for _, h := range p.holds {
		open := b.open[h.subject]
		for _, one := range h.open {
			if len(open) < maxSubjectHolds && !b.hasEnded(one.id) && holdIndex(open, one.id) < 0 {
				open = append(open, one)
				s.budget.add(one.reserved)
				s.budget.holds.add(1)
			}
		}
		s.setHolds(h.subject, open)
		s.changes.addHolds(h.subject)
	}
}

// mergeReceipts adds the settled receipts and open charges of p that the shard does not have.
func (s *shard) mergeReceipts(p *snapshot) {
	if s.receipts == nil {
		s.receipts = newReceiptStore()
	}
	b := s.receipts
	for _, c := range p.settled {
		if !b.hasSettled(c.id, c.lo) {
			s.addSettled(c)
		}
	}
	for _, c := range p.charges {
		existing := b.open[c.counterKey]
		all := unionCharges(existing, c.open)
		s.budget.add(len(all) - len(existing))
		b.set(c.counterKey, all)
		s.changes.addList(c.counterKey)
	}
}

// unionCharges merges two lists without duplicates, and keeps the last maxOpenCharges.
func unionCharges(existing, more []openCharge) []openCharge {
	known := make(map[ReceiptID]struct{}, len(existing)+len(more))
	for i := range existing {
		known[existing[i].id] = struct{}{}
	}
	for _, o := range more {
		if _, duplicate := known[o.id]; !duplicate {
			known[o.id] = struct{}{}
			existing = append(existing, o)
		}
	}
	return existing[max(len(existing)-maxOpenCharges, 0):]
}
