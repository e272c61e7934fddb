package limiter

import "time"

// This file lets one bucket be checked under different limits, and settled under earlier ones.
// "A bucket whose limit changes" in DESIGN.md explains the rules.

// rateUnchanged reports whether the bucket at e was last charged and last checked with l's count.
func (e *slot) rateUnchanged(l *Limit) bool {
	return e.pace == paceOf(uint64(l.Count)) && e.flags&(lowered|raised) == 0
}

// visibleBucket returns the bucket at e as a limit with the parameters t sees it. After a
// limit is lowered, the debt is capped at the new capacity as of the last charge. An
// overdrawn bucket instead takes as long to drain as it would at its own pace.
func (e *slot) visibleBucket(t params) bucket {
	b := bucketOf(e.state)
	owed := b.owed(t)
	ceiling := mul128(t.capacity, t.period)
	if !owed.exceeds(ceiling) || e.pace.rate() == 0 || t.count == 0 {
		return b
	}
	if e.pace&overdrawn != 0 {
		if paceOf(t.count) >= e.pace.rate() {
			return b
		}
		if scaled := mul128(uint64(owed.durationUp(e.pace.count())), t.count); scaled.exceeds(ceiling) {
			ceiling = scaled.atMost(owed)
		}
	}
	return bucketWithDebt(ceiling, b.last, t)
}

// load returns the state of the counter at e to evaluate q against.
func (s *shard) load(e *slot, q *request) state {
	if !e.algorithm.isBucket() {
		return e.state
	}
	return s.loadBucket(e, q)
}

// loadBucket returns the state of the bucket at e under q's limit; see visibleBucket. Unless q
// completes an earlier call, it also records whether the limit was lowered or raised.
func (s *shard) loadBucket(e *slot, q *request) state {
	t := q.limit.params()
	if e.pace.rate() == 0 && !q.late && t.count > 0 {
		s.estimatePace(e, q, t)
	}
	if q.lowPriority && e.pace == paceOf(t.count) && bucketOf(e.state).owed(t).exceeds(mul128(t.capacity, t.period)) {
		e.pace |= overdrawn // by calls of a higher priority
	}
	seen := e.visibleBucket(t).state()
	if q.late || t.count == 0 || e.pace.rate() == 0 {
		return seen
	}
	var flags slotFlags
	switch p := paceOf(t.count); {
	case seen != e.state:
		flags = lowered
		if e.flags&lowered == 0 {
			s.rebaseCharges(e, bucketOf(e.state).last, t)
		}
	case p > e.pace.rate():
		flags = raised
	case p < e.pace.rate(): // the whole debt fits the lower limit, so it drains at that rate
		s.rebaseCharges(e, bucketOf(e.state).last, t)
		e.pace = p
		s.markDirty(e)
	}
	if e.flags&(lowered|raised) != flags {
		e.flags = e.flags&^(lowered|raised) | flags
		s.markDirty(e)
	}
	return seen
}

// estimatePace estimates the drain rate (e.pace) of a bucket from a release that stored none. It
// does so only if t cannot be the limit that charged the bucket: under t the debt would outlast
// the slot's expiry, or exceed what a settlement can cause.
func (s *shard) estimatePace(e *slot, q *request, t params) {
	b := bucketOf(e.state)
	owed := b.owed(t)
	capacity := mul128(t.capacity, t.period)
	if e.expires == 0 || !owed.exceeds(capacity) { // the slot is new, or fits t
		return
	}
	switch life := e.expires.remaining(b.last); {
	case life > 0 && owed.durationUp(t.count) > time.Duration(life):
		e.pace = paceOf(min(uint64(owed.durationUp(uint64(life))), MaxCount))
	case owed.sub(capacity).durationUp(t.count)/2 > s.maxDebt(q.limit): // a check under t has delayed the expiry
		e.pace = paceOf(min(uint64(b.spent), MaxCount))
	default:
		return
	}
	s.markDirty(e)
}

// store updates the counter at e from seen, the state that load returned, to next.
func (s *shard) store(e *slot, q *request, seen, next state) {
	if !e.algorithm.isBucket() {
		e.state = next
	} else if next != seen {
		s.storeBucket(e, q.now.Mono, q.limit.params(), bucketOf(seen), bucketOf(next))
	}
}

// storeBucket updates the bucket at e from seen, the result of visibleBucket, to next. If a
// lowered limit has capped the debt in seen, the change applies to both the capped and the full
// debt.
func (s *shard) storeBucket(e *slot, now int64, t params, seen, next bucket) {
	part := next.debtAt(now, t)
	capacity := mul128(t.capacity, t.period)
	whole := part
	fast := t.withPaceIfFaster(e.pace)
	if seen.state() != e.state {
		whole = bucketOf(e.state).debtAt(now, fast).add(part).sub(seen.debtAt(now, t))
	}
	switch {
	case !whole.exceeds(part):
		if paceOf(t.count) < e.pace.rate() {
			s.rebaseCharges(e, now, t)
		}
		e.state = next.state()
		e.pace = paceOf(t.count)
		e.flags = e.flags &^ (lowered | raised)
		if part.exceeds(capacity) {
			e.pace |= overdrawn
		}
		return
	case !part.exceeds(capacity):
		// Date the state back to when the lower limit was empty. Both debts follow from there.
		back, _ := capacity.sub(part).quoRem(t.count)
		back = min(back, uint64(now-minClock))
		e.state = bucketWithDebt(whole.add(mul128(back, fast.count)), now-int64(back), t).state()
	default:
		// The lower limit is overdrawn, and its debt decides how long the whole takes to drain.
		s.rebaseCharges(e, now, t)
		e.setDebt(whole, now, part.durationUp(t.count), fast)
	}
	e.keepUntilDrained(now, t)
}

// setDebt sets the debt of the bucket at e as of since, and marks the bucket as overdrawn. It
// picks the drain rate (e.pace) that clears the debt within d, but at most t's rate. That rate
// is rounded up, and the debt with it.
func (e *slot) setDebt(debt uint128, since int64, d time.Duration, t params) {
	count := min(uint64(debt.durationUp(uint64(d))), t.count)
	p := paceOf(count)
	if p.count() < count && p < paceOf(t.count) {
		p++
	}
	if rounded := mul128(uint64(d), p.count()); rounded.exceeds(debt) {
		debt = rounded
	}
	e.state = bucketWithDebt(debt, since, t).state()
	e.pace = p | overdrawn
}

// keepUntilDrained delays the expiry of the bucket at e until its debt has drained at its stored
// rate, e.pace.
func (e *slot) keepUntilDrained(now int64, t params) {
	t = t.withPace(e.pace)
	e.expires = max(e.expires, expiry(now, bucketOf(e.state).debtAt(now, t).durationUp(t.count)))
}

// chargeLate adds q's cost to the bucket at e. q's limit, whose parameters are t, may be outdated.
func (s *shard) chargeLate(e *slot, q *request, t params) {
	now := q.now.Mono
	if e.outdated(t) {
		e.chargeOutdated(now, t, q.cost)
		return
	}
	seen := e.visibleBucket(t)
	was := e.pace & overdrawn
	s.storeBucket(e, now, t, seen, bucketOf(forceCharge(seen.state(), q, q.cost)))
	if !seen.debtAt(now, t).isZero() { // the debt may be that of a limit with a smaller burst
		e.pace |= was
	}
}

// outdated reports whether the latest check of the bucket at e had a lower limit than t.
func (e *slot) outdated(t params) bool {
	if e.flags&lowered != 0 {
		return e.visibleBucket(t).state() == e.state
	}
	return e.flags&raised == 0 && e.pace.rate() != 0 && paceOf(t.count) > e.pace.rate()
}

// chargeOutdated charges the bucket at e with units that were admitted under t, a limit that has
// since been lowered. Only those units drain at t's rate.
func (e *slot) chargeOutdated(now int64, t params, units int64) {
	b := bucketOf(e.state)
	own := t.withPace(e.pace)
	debt := b.debtAt(now, own)
	since := now
	if e.flags&lowered != 0 { // the lower limit refills from b.last on
		since = min(b.last, now)
	}
	added := mul128(uint64(min(units, maxSpent)), t.period)
	total := debt.add(added).add(mul128(uint64(now-since), max(t.count, own.count)))
	if t.count > own.count {
		drain := uint128{lo: uint64(now - since)}.add(uint128{lo: uint64(debt.durationUp(own.count))}).add(uint128{lo: uint64(added.durationUp(t.count))})
		e.setDebt(total, since, drain.durationUp(1), t)
	} else if e.state = bucketWithDebt(total, since, t).state(); total.exceeds(mul128(t.capacity, t.period)) {
		e.pace |= overdrawn
	}
	e.keepUntilDrained(now, t)
}

// refundBucket subtracts debt from the bucket at e. partial is set if the charge was made while
// t, a lowered limit, capped the bucket's debt (see visibleBucket). Otherwise t may be outdated,
// and its count is not used.
func (s *shard) refundBucket(e *slot, now int64, t params, debt uint128, partial bool) {
	switch b, seen := bucketOf(e.state), e.visibleBucket(t); {
	case partial && seen != b:
		s.storeBucket(e, now, t, seen, bucketWithDebt(seen.debtAt(now, t).sub(debt), now, t))
	case e.flags&lowered != 0: // the lower limit refills from b.last on
		e.state = b.reduce(debt, t).state()
	default:
		e.state = bucketWithDebt(b.debtAt(now, t.withPace(e.pace)).sub(debt), now, t).state()
	}
}

// rebaseCharges drains the open charges of the bucket at e at its stored rate, up to the given
// time. Call it before a lower rate applies, or they would seem to have drained less than they
// have.
func (s *shard) rebaseCharges(e *slot, until int64, t params) {
	if s.receipts == nil {
		return
	}
	open := s.receipts.open[e.counter()]
	for i := range open {
		o := &open[i]
		position := bucketOf(o.position)
		last := max(position.last, until)
		o.position = bucketWithDebt(position.debtAt(last, t.withPace(e.pace)), last, t).state()
		o.partial = false
	}
	if len(open) > 0 {
		s.changes.addList(e.counter())
	}
}
