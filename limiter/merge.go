package limiter

import (
	"cmp"
	"slices"
)

// merge merges p into the shard, even if that exceeds the table's bounds.
func (s *shard) merge(now Instant, partition uint, p *snapshot) {
	if !s.cells.hasRoom(len(p.cells)) {
		s.rebuild(now, len(p.cells))
	}
	s.loading = !p.incremental
	for i := range p.cells {
		s.mergeCell(now, &p.cells[i], p)
	}
	s.loading = false

	// An annex completes a cell, so the cells come first.
	for i := range p.annexes {
		s.mergeAnnex(&p.annexes[i])
	}

	if len(p.holds)+len(p.ended) > 0 {
		s.mergeHolds(p)
	}
	for i := range p.holders {
		s.mergeHolders(&p.holders[i])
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

// mergeCell copies e, a cell of p, into the shard. It replaces a live counter only if e
// outlasts it or p is incremental.
func (s *shard) mergeCell(now Instant, e *labeledCell, p *snapshot) {
	at := s.cells.find(e.id, e.algorithm())
	if at < 0 {
		at = s.insert(e.id, e.algorithm(), e.origin(), e.label)
		s.budget.add(1)
	} else {
		// The two copies are never added up, because both may come from one state that was sent twice.
		existing := s.cells.at(at)
		replaces := p.incremental || existing.expires.passed(now.Mono) || e.outlasts(existing, now)
		if !p.incremental && s.mayBeConserved(existing) && debtsAreUnordered(&e.cell, existing) {
			e.coverDebt(existing)
			replaces = true
		}
		if !replaces {
			return
		}
		s.adoptLabel(existing, e.origin(), e.label)
		if e.algorithm() == SlidingLog {
			freed := s.logs.drop(loadLog(existing.state))
			s.freeBlocks(existing, freed)
		}
	}

	to := s.cells.at(at)
	if e.algorithm().Windowed() && !p.incremental {
		// Keep the thresholds that this table has reported in the same window, or it would repeat them.
		received := windowStateOf(e.state)
		e.state = windowStateOf(to.state).with(received.used, received.end).state()
	}
	to.state = e.state
	to.expires = e.expires
	to.pace = e.pace
	to.flags &^= lowered | raised
	to.flags |= e.flags & (lowered | raised)
	s.trackPause(to)
	s.markDirty(to)

	if e.algorithm() == SlidingLog {
		s.adoptLog(to, &p.logs)
	}
}

// adoptLog copies the entries of the log at e, whose state still refers to blocks of from, into
// the shard's own slab.
func (s *shard) adoptLog(e *cell, from *logSlab) {
	if s.logs == nil {
		s.logs = new(logSlab)
	}
	s.changes.addList(e.counter())

	usedBefore := s.logs.used()
	e.state = from.copyTo(loadLog(e.state), s.logs).state()

	added := s.logs.used() - usedBefore
	s.budget.add(added)
	s.countBlocks(e, added)
}

// outlasts reports whether a merge should prefer e to other, a copy of the same counter.
// The copy that takes longer to reset wins. Higher usage decides a tie, and decides between
// two open windows, as when each side of a network split has opened its own.
func (e *cell) outlasts(other *cell, now Instant) bool {
	switch e.algorithm() {
	case TokenBucket, LeakyBucket:
		a := bucketOf(e.state)
		b := bucketOf(other.state)
		byDebt := cmp.Or(cmp.Compare(a.spent, b.spent), cmp.Compare(a.fraction, b.fraction))
		byTime := cmp.Compare(a.last, b.last)
		byExpiry := cmp.Compare(e.expires, other.expires)

		// A debt that is neither smaller nor older lasts at least as long, whatever the rate.
		ordersAgree := byDebt*byTime >= 0
		if ordersAgree {
			return cmp.Or(byDebt, byTime, byExpiry) > 0
		}

		// Otherwise the answer depends on the limit, which a cell does not store. The expiry reflects
		// it, but is only the second choice: it is coarse, and each transfer rounds it up.
		return cmp.Or(byExpiry, byDebt) > 0

	case SlidingWindow:
		if isCounter(&e.state) && isCounter(&other.state) { // plain counters are stored under this algorithm
			return unpackCounter(e.state).Outranks(unpackCounter(other.state), now.Wall)
		}
		a := slidingStateOf(e.state)
		b := slidingStateOf(other.state)
		return cmp.Or(
			cmp.Compare(a.start, b.start),
			cmp.Compare(a.current, b.current),
			cmp.Compare(a.previous, b.previous),
		) > 0

	case SlidingLog:
		return loadLog(e.state).units > loadLog(other.state).units

	case FixedWindow, Quota:
		a := windowStateOf(e.state)
		b := windowStateOf(other.state)
		byUsage := cmp.Compare(a.used, b.used)
		byEnd := cmp.Compare(a.end, b.end)

		bothOpen := min(a.end, b.end) > now.Wall
		if bothOpen {
			return cmp.Or(byUsage, byEnd) > 0
		}
		return cmp.Or(byEnd, byUsage) > 0

	case Concurrency: // has no cell
		return false

	default:
		return cooldownStateOf(e.state).end() > cooldownStateOf(other.state).end()
	}
}

// debtsAreUnordered reports whether a and b are buckets of which the older has the larger debt. Which of
// them owes more now depends on the limit, which a cell does not store.
func debtsAreUnordered(a, b *cell) bool {
	if !a.algorithm().isBucket() {
		return false
	}
	x := bucketOf(a.state)
	y := bucketOf(b.state)
	byDebt := cmp.Or(cmp.Compare(x.spent, y.spent), cmp.Compare(x.fraction, y.fraction))
	return byDebt*cmp.Compare(x.last, y.last) < 0
}

// coverDebt gives the bucket at e a debt that is at least its own and that of other.
//
// Their expiries cannot tell which debt is larger. A refund leaves the expiry as it was, and a limit that is
// reduced by escrow delays it. But an expiry is never early, so it does bound what is left of the older debt.
func (e *cell) coverDebt(other *cell) {
	newer := *e
	older := *other
	if bucketOf(older.state).last > bucketOf(newer.state).last {
		newer, older = older, newer
	}

	debt := bucketOf(newer.state)
	if left := older.mostOwedAt(debt.last); left > debt.spent {
		debt.spent = left
		debt.fraction = 0
	}

	e.state = debt.state()
	e.expires = max(newer.expires, older.expires)
	e.pace = newer.pace
	e.flags = e.flags&^(lowered|raised) | newer.flags&(lowered|raised)
}

// mostOwedAt returns how many units the bucket at e would owe at mono, rounded up, if its debt drained evenly
// until its expiry. mono is after its last charge.
func (e *cell) mostOwedAt(mono int64) int64 {
	if e.expires.passed(mono) {
		return 0
	}

	b := bucketOf(e.state)
	units := uint64(b.spent)
	if b.fraction > 0 {
		units++
	}

	life := uint64(e.expires.remaining(b.last))
	drained, _ := mul128(units, uint64(mono-b.last)).quoRem(life)
	return int64(min(units-drained, maxSpent))
}

// mergeHolders adds the holders of h to those that the shard has for the same limit.
func (s *shard) mergeHolders(h *limitHolders) {
	var existing []holder
	if s.holders != nil {
		existing = s.holders.byCounter[h.counterKey]
	}

	all := unionHolders(existing, h.holders)
	if len(all) == 0 {
		return
	}
	s.budget.add(len(all) - len(existing))
	s.uncountHolders(existing)
	for i := range all {
		s.countHolder(&all[i])
	}
	s.setHolders(h.counterKey, all)
	s.changes.addList(h.counterKey)
}

// unionHolders merges two lists into one sorted by expiry. A lease in both keeps its later expiry.
func unionHolders(existing, more []holder) []holder {
	all := slices.Concat(existing, more)

	// Sort the latest expiry first, so that it is the one that remains of a duplicate.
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
			if len(open) >= maxSubjectHolds {
				break
			}
			known := b.hasEnded(one.id) || holdIndex(open, one.id) >= 0
			if known {
				continue
			}
			open = append(open, one)
			s.budget.add(one.reserved)
			s.budget.holds.add(1)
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
		s.uncountCharges(existing)
		all := unionCharges(existing, c.open)
		s.countCharges(c.counterKey, all)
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

	surplus := max(len(existing)-maxOpenCharges, 0)
	return existing[surplus:]
}
