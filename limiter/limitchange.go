package limiter

import "time"

// This file lets one bucket be checked under different limits, and settled under earlier ones.
// "A bucket whose limit changes" in design/limiter.md explains the rules. The comments use these terms:
//
//   - The whole debt is what the cell stores. It drains at the cell's [pace].
//   - The visible debt is the part of it that counts against the limit of a call. Suppose that a key
//     has spent 1,000 units, and its limit is lowered to 10 per minute. That limit sees a debt of
//     10, so the key waits 6 seconds and not 99 minutes. The higher limit still sees the whole debt.
//   - A late call completes an earlier one, as a settlement does. It carries the limit of that
//     call, which is outdated if a check has used a lower one since.
//
// All debts are scaled; see [bucket].

// rateUnchanged reports whether the bucket at e was last charged and last checked with l's count.
func (e *cell) rateUnchanged(l *Limit) bool {
	return e.pace == paceOf(uint64(l.Count)) && e.flags&(lowered|raised) == 0
}

// visibleBucket returns the bucket at e as a limit with the parameters t sees it. After a
// limit is lowered, the debt is capped at the new capacity as of the last charge. An
// overdrawn bucket instead takes as long to drain as it would at its own pace.
func (e *cell) visibleBucket(t params) bucket {
	b := bucketOf(e.state)
	owed := b.owed(t)
	ceiling := mul128(t.capacity, t.period)
	if !owed.exceeds(ceiling) {
		return b
	}
	if e.pace.rate() == 0 || t.count == 0 {
		return b // there are no two rates to compare
	}

	if e.pace&overdrawn != 0 {
		// The debt is beyond the capacity because it was really charged, so capping it would forgive it.
		if paceOf(t.count) >= e.pace.rate() {
			return b
		}

		wait := owed.durationUp(e.pace.count())
		debtOfSameWait := mul128(uint64(wait), t.count)
		if debtOfSameWait.exceeds(ceiling) {
			ceiling = debtOfSameWait.atMost(owed)
		}
	}
	return bucketWithDebt(ceiling, b.last, t)
}

// load returns the state of the counter at e to evaluate q against.
func (s *shard) load(e *cell, q *request) state {
	if !e.algorithm().isBucket() {
		return e.state
	}
	return s.loadBucket(e, q)
}

// loadBucket returns the state of the bucket at e under q's limit; see visibleBucket. Unless q
// completes an earlier call, it also records whether the limit was lowered or raised.
func (s *shard) loadBucket(e *cell, q *request) state {
	t := q.limit.params()
	if e.pace.rate() == 0 && !q.late && t.count > 0 {
		s.estimatePace(e, q, t)
	}

	// A tier of low priority has the same count and a smaller burst. It looks like a lowered limit,
	// but must see all that the calls of higher priorities have spent.
	if q.lowPriority && e.pace == paceOf(t.count) {
		capacity := mul128(t.capacity, t.period)
		if bucketOf(e.state).owed(t).exceeds(capacity) {
			e.pace |= overdrawn
		}
	}

	seen := e.visibleBucket(t).state()
	if q.late || t.count == 0 || e.pace.rate() == 0 {
		return seen
	}

	// Record how this check's limit compares with the pace, so that a late call can tell whether its
	// own limit is outdated.
	var flags cellFlags
	switch p := paceOf(t.count); {
	case seen != e.state: // the limit sees only a part of the debt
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
// the cell's expiry, or exceed what a settlement can cause.
func (s *shard) estimatePace(e *cell, q *request, t params) {
	b := bucketOf(e.state)
	owed := b.owed(t)
	capacity := mul128(t.capacity, t.period)
	if e.expires == 0 || !owed.exceeds(capacity) { // the cell is new, or fits t
		return
	}

	life := e.expires.remaining(b.last)
	switch {
	case life > 0 && owed.durationUp(t.count) > time.Duration(life):
		// The expiry was set to when the debt would have drained, so the count was about debt/life.
		count := uint64(owed.durationUp(uint64(life)))
		e.pace = paceOf(min(count, MaxCount))
	case owed.sub(capacity).durationUp(t.count)/2 > s.maxDebt(q.limit):
		// The overdraft is more than twice what a settlement under t can cause.
		// A check under t has already delayed the expiry, which therefore says nothing about the
		// former count. Assume that the debt would have drained in one period.
		e.pace = paceOf(min(uint64(b.spent), MaxCount))
	default:
		return
	}
	s.markDirty(e)
}

// store updates the counter at e from seen, the state that load returned, to next.
func (s *shard) store(e *cell, q *request, seen, next state) {
	if !e.algorithm().isBucket() {
		e.state = next
	} else if next != seen {
		s.storeBucket(e, q.now.Mono, q.limit.params(), bucketOf(seen), bucketOf(next))
	}
}

// storeBucket updates the bucket at e from seen, the result of visibleBucket, to next. If seen is
// only a part of the debt, the change applies to both the visible and the whole debt.
func (s *shard) storeBucket(e *cell, now int64, t params, seen, next bucket) {
	capacity := mul128(t.capacity, t.period)
	fast := t.withPaceIfFaster(e.pace)

	visible := next.debtAt(now, t)
	whole := visible
	if seen.state() != e.state {
		wholeBefore := bucketOf(e.state).debtAt(now, fast)
		visibleBefore := seen.debtAt(now, t)
		whole = wholeBefore.add(visible).sub(visibleBefore) // add first, because sub stops at 0
	}

	switch {
	case !whole.exceeds(visible):
		// The usual case: nothing is hidden from t, so this is an ordinary bucket of that limit.
		if paceOf(t.count) < e.pace.rate() {
			s.rebaseCharges(e, now, t)
		}
		e.state = next.state()
		e.pace = paceOf(t.count)
		e.flags &^= lowered | raised
		if visible.exceeds(capacity) {
			e.pace |= overdrawn
		}

	case !visible.exceeds(capacity):
		// One state must hold both debts. visibleBucket assumes that the lower limit had no tokens at
		// the state's time. So date the state back by the time in which that limit refills the tokens
		// that it has now, and add what the whole debt drains in that time.
		refillTime, _ := capacity.sub(visible).quoRem(t.count)
		refillTime = min(refillTime, uint64(now-minClock))
		wholeThen := whole.add(mul128(refillTime, fast.count))
		e.state = bucketWithDebt(wholeThen, now-int64(refillTime), t).state()
		e.keepUntilDrained(now, t)

	default:
		// The lower limit is overdrawn. Lower the pace, so that both debts end together.
		s.rebaseCharges(e, now, t)
		e.setDebt(whole, now, visible.durationUp(t.count), fast)
		e.keepUntilDrained(now, t)
	}
}

// setDebt sets the debt of the bucket at e as of since, and marks the bucket as overdrawn. It
// picks the drain rate (e.pace) that clears the debt within d, but at most t's rate. That rate
// is rounded up, and the debt with it.
func (e *cell) setDebt(debt uint128, since int64, d time.Duration, t params) {
	// A scaled debt divided by a time is a count. durationUp only serves to round the quotient up.
	count := min(uint64(debt.durationUp(uint64(d))), t.count)
	p := paceOf(count)
	if p.count() < count && p < paceOf(t.count) {
		p++ // paceOf has rounded down
	}

	// At the rounded rate the debt would end too early, so raise it to what drains in d.
	if rounded := mul128(uint64(d), p.count()); rounded.exceeds(debt) {
		debt = rounded
	}

	e.state = bucketWithDebt(debt, since, t).state()
	e.pace = p | overdrawn
}

// keepUntilDrained delays the expiry of the bucket at e until its debt has drained at its stored
// rate, e.pace.
func (e *cell) keepUntilDrained(now int64, t params) {
	t = t.withPace(e.pace)
	drainTime := bucketOf(e.state).debtAt(now, t).durationUp(t.count)
	e.expires = max(e.expires, expiry(now, drainTime))
}

// chargeLate adds q's cost to the bucket at e. q's limit, whose parameters are t, may be outdated.
func (s *shard) chargeLate(e *cell, q *request, t params) {
	now := q.now.Mono
	if e.outdated(t) {
		e.chargeOutdated(now, t, q.cost)
		return
	}

	seen := e.visibleBucket(t)
	wasOverdrawn := e.pace & overdrawn
	next := bucketOf(forceCharge(seen.state(), q, q.cost))
	s.storeBucket(e, now, t, seen, next)

	// storeBucket clears the flag if the debt fits t. But a limit with a smaller burst may be the one
	// that is overdrawn, so keep the flag unless the earlier debt has drained.
	if !seen.debtAt(now, t).isZero() {
		e.pace |= wasOverdrawn
	}
}

// outdated reports whether the latest check of the bucket at e had a lower limit than t.
func (e *cell) outdated(t params) bool {
	if e.flags&lowered != 0 {
		// The latest check saw only a part of the debt, so a limit that sees all of it is higher.
		return e.visibleBucket(t).state() == e.state
	}

	// Unless the latest check had a raised limit, the pace is that check's count.
	return e.flags&raised == 0 && e.pace.rate() != 0 && paceOf(t.count) > e.pace.rate()
}

// chargeOutdated charges the bucket at e with units that were admitted under t, a limit that has
// since been lowered. Only those units drain at t's rate.
func (e *cell) chargeOutdated(now int64, t params, units int64) {
	b := bucketOf(e.state)
	stored := t.withPace(e.pace)
	debt := b.debtAt(now, stored)
	added := mul128(uint64(min(units, maxSpent)), t.period)

	// A lowered limit has been refilling since b.last, and would lose those tokens if the state got a
	// later time. So keep that time, and add what drains between then and now.
	since := now
	if e.flags&lowered != 0 {
		since = min(b.last, now)
	}
	elapsed := uint64(now - since)
	drained := mul128(elapsed, max(t.count, stored.count))
	total := debt.add(added).add(drained)

	if t.count > stored.count {
		// The earlier debt and the added units each take the time of their own rate. The sum of
		// the times can exceed 64 bits.
		drainTime := uint128{lo: elapsed}
		drainTime = drainTime.add(uint128{lo: uint64(debt.durationUp(stored.count))})
		drainTime = drainTime.add(uint128{lo: uint64(added.durationUp(t.count))})
		e.setDebt(total, since, drainTime.durationUp(1), t)
	} else {
		e.state = bucketWithDebt(total, since, t).state()
		if total.exceeds(mul128(t.capacity, t.period)) {
			e.pace |= overdrawn
		}
	}

	e.keepUntilDrained(now, t)
}

// refundBucket subtracts debt from the bucket at e. partial is set if the charge was made while
// t, a lowered limit, capped the bucket's debt (see visibleBucket). Otherwise t may be outdated,
// and its count is not used.
func (s *shard) refundBucket(e *cell, now int64, t params, debt uint128, partial bool) {
	whole := bucketOf(e.state)
	seen := e.visibleBucket(t)

	switch {
	case partial && seen != whole:
		// The charge was added to both the visible and the whole debt, so it comes off both.
		left := seen.debtAt(now, t).sub(debt)
		s.storeBucket(e, now, t, seen, bucketWithDebt(left, now, t))
	case e.flags&lowered != 0:
		// Keep the state's time, since which the lower limit has been refilling.
		e.state = whole.reduce(debt, t).state()
	default:
		left := whole.debtAt(now, t.withPace(e.pace)).sub(debt)
		e.state = bucketWithDebt(left, now, t).state()
	}
}

// rebaseCharges drains the open charges of the bucket at e at its stored rate, up to the given
// time. Call it before a lower rate applies, or they would seem to have drained less than they
// have.
func (s *shard) rebaseCharges(e *cell, until int64, t params) {
	if s.receipts == nil {
		return
	}

	open := s.receipts.open[e.counter()]
	for i := range open {
		o := &open[i]
		position := bucketOf(o.position)
		last := max(position.last, until)
		left := position.debtAt(last, t.withPace(e.pace))
		o.position = bucketWithDebt(left, last, t).state()
		o.partial = false
	}

	if len(open) > 0 {
		s.changes.addList(e.counter())
	}
}
