package limiter

// refund takes the call's costs back out of their counters, and frees the slots of its lease.
func (s *shard) refund(now Instant, call *Call, results []Result) {
	mayUndo := s.revokeID(now, call)
	if !mayUndo {
		// A repeat with the same call ID has been admitted on this charge, so the charge must stay.
		s.peek(now, call, results)
		admitAll(results)
		return
	}

	s.peek(now, call, results) // trims the logs
	for i := range call.Charges {
		if c := &call.Charges[i]; c.changesCounter() {
			s.relieveCooldown(call.Subject, c, c.Cost)
			s.refundNewest(now, call.Subject, c)
		}
	}

	s.releaseLease(now, call, results)
	admitAll(results)
}

// refundNewest removes the newest c.Cost units from a counter, or all if it has fewer.
func (s *shard) refundNewest(now Instant, subject Subject, c *Charge) {
	i := s.find(subject, c)
	if i < 0 {
		return
	}
	e := s.cells.at(i)
	t := c.Limit.params()
	units := min(c.Cost, maxSpent)

	switch e.algorithm() {
	case TokenBucket, LeakyBucket:
		debt := mul128(uint64(units), t.period)
		partial := e.flags&lowered != 0
		s.refundBucket(e, now.Mono, t, debt, partial)
	case SlidingWindow:
		// What the current window lacks comes out of the previous one.
		period := int64(t.period)
		w := slidingStateOf(e.state).at(epochStart(now.Wall, period), period)
		fromPrevious := max(units-w.current, 0)
		w = w.reduce(fromPrevious, w.start-period, period)
		w = w.reduce(units, w.start, period)
		e.state = w.state()
	case SlidingLog:
		s.refundNewestOfLog(e, units)
	case FixedWindow, Quota:
		if w := windowStateOf(e.state); now.Wall < w.end {
			e.state = w.reduce(units).state()
		}
	case Concurrency: // has no cell
	}

	s.markDirty(e)
	if e.unused() {
		s.remove(i)
	}
}

// refundOpenCharge refunds up to units of the open charge at index at.
func (s *shard) refundOpenCharge(now Instant, subject Subject, c *Charge, at int, units int64) {
	counter := c.counterOf(subject)
	list := s.receipts.open[counter]
	refund := s.refundCharge(now, subject, c, &list[at], units)

	// The later charges are now that much closer to draining. If their positions stayed, they would
	// seem refundable for too long, and their refunds would remove the units of other calls.
	if later := list[at+1:]; len(later) > 0 && !refund.isZero() {
		refund.subtractFromAll(later)
		recordEdit(s.changes, counter, chargeRefunded{receipt: list[at].id, bucketRefund: refund})
	}
}

// refundCharge refunds up to units of o, a charge of c's counter. Units that have drained or left
// their window are not refunded. For a bucket it returns the amount, which the positions of later
// charges still include.
func (s *shard) refundCharge(now Instant, subject Subject, c *Charge, o *openCharge, units int64) (refund bucketRefund) {
	i := s.find(subject, c)
	if i < 0 {
		return refund // nothing is left to refund
	}
	e := s.cells.at(i)
	t := c.Limit.params()
	units = min(units, o.cost)

	switch e.algorithm() {
	case TokenBucket, LeakyBucket:
		// If the limit has changed, assume the faster rate, so that no unit is refunded after it has
		// drained. A position within the visible debt of a lowered limit drains at that limit's rate.
		partial := o.partial && e.flags&lowered != 0
		drain := t.withPaceIfFaster(e.pace)
		if partial {
			drain = t
		}

		undrained := bucketOf(o.position).debtAt(now.Mono, drain)
		debt := mul128(uint64(units), t.period).atMost(undrained)
		refund = refundOf(debt, t)
		s.refundBucket(e, now.Mono, t, debt, partial)
	case SlidingWindow:
		period := int64(t.period)
		w := slidingStateOf(e.state).at(epochStart(now.Wall, period), period)
		chargedIn := slidingStateOf(o.position).start
		e.state = w.reduce(units, chargedIn, period).state()
	case SlidingLog:
		s.refundLogCharge(now, e, c.Limit, o, units)
	case FixedWindow, Quota:
		w := windowStateOf(e.state)
		sameWindow := windowStateOf(o.position).end == w.end
		if sameWindow && now.Wall < w.end {
			e.state = w.reduce(units).state()
		}
	case Concurrency: // has no cell
	}

	s.markDirty(e)
	if e.unused() {
		s.remove(i)
	}
	return refund
}

// bucketRefund is an amount of a bucket's debt: units + fraction/period. In this form it can be
// subtracted from thousands of positions without a division for each.
type bucketRefund struct{ units, fraction, period int64 }

// refundOf converts a scaled debt to a bucketRefund.
func refundOf(debt uint128, t params) bucketRefund {
	b := bucketWithDebt(debt, 0, t)
	return bucketRefund{units: b.spent, fraction: b.fraction, period: int64(t.period)}
}

func (r bucketRefund) isZero() bool { return r.units == 0 && r.fraction == 0 }

// subtractFrom subtracts r from a bucket's state, and stops at 0.
func (r bucketRefund) subtractFrom(position *state) {
	b := bucketOf(*position)
	b.spent -= r.units
	b.fraction -= r.fraction
	if b.fraction < 0 { // borrow a unit
		b.spent--
		b.fraction += r.period
	}
	if b.spent < 0 {
		b = bucket{last: b.last}
	}
	*position = b.state()
}

func (r bucketRefund) subtractFromAll(charges []openCharge) {
	for i := range charges {
		r.subtractFrom(&charges[i].position)
	}
}
