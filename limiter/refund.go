package limiter

// refund takes the call's costs back out of their counters, and frees the slots of its lease.
func (s *shard) refund(now Instant, call *Call, results []Result) {
	if !s.revokeID(now, call) {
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
	e := s.slots.at(i)
	t := c.Limit.params()
	units := min(c.Cost, maxSpent)
	switch e.algorithm {
	case TokenBucket, LeakyBucket:
		s.refundBucket(e, now.Mono, t, mul128(uint64(units), t.period), e.flags&lowered != 0)
	case SlidingWindow:
		period := int64(t.period)
		w := slidingState{e.state.a, e.state.b, e.state.c}.at(epochStart(now.Wall, period), period)
		w = w.reduce(max(units-w.current, 0), w.start-period, period).reduce(units, w.start, period)
		e.state = state{w.start, w.current, w.previous}
	case SlidingLog:
		s.refundNewestOfLog(e, units)
	default:
		if now.Wall < e.state.b {
			e.state.a -= min(units, e.state.a)
		}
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
	if later := list[at+1:]; len(later) > 0 && !refund.isZero() {
		refund.subtractFromAll(later)
		recordEdit(s.changes, counter, chargeRefunded{list[at].id, refund})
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
	e := s.slots.at(i)
	t := c.Limit.params()
	units = min(units, o.cost)
	switch e.algorithm {
	case TokenBucket, LeakyBucket:
		partial := o.partial && e.flags&lowered != 0
		drain := t.withPaceIfFaster(e.pace)
		if partial {
			drain = t
		}
		debt := mul128(uint64(units), t.period).atMost(bucketOf(o.position).debtAt(now.Mono, drain))
		refund = refundOf(debt, t)
		s.refundBucket(e, now.Mono, t, debt, partial)
	case SlidingWindow:
		w := slidingState{e.state.a, e.state.b, e.state.c}.at(epochStart(now.Wall, int64(t.period)), int64(t.period))
		w = w.reduce(units, o.position.a, int64(t.period))
		e.state = state{w.start, w.current, w.previous}
	case SlidingLog:
		s.refundLogEntry(e, o, units)
	default:
		if o.position.b == e.state.b && now.Wall < e.state.b {
			e.state.a -= min(units, e.state.a)
		}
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

func refundOf(debt uint128, t params) bucketRefund {
	b := bucketWithDebt(debt, 0, t)
	return bucketRefund{b.spent, b.fraction, int64(t.period)}
}

func (r bucketRefund) isZero() bool { return r.units == 0 && r.fraction == 0 }

func (r bucketRefund) subtractFrom(position *state) {
	units := position.a - r.units
	fraction := position.b - r.fraction
	if fraction < 0 {
		units--
		fraction += r.period
	}
	if units < 0 {
		units = 0
		fraction = 0
	}
	position.a = units
	position.b = fraction
}

func (r bucketRefund) subtractFromAll(charges []openCharge) {
	for i := range charges {
		r.subtractFrom(&charges[i].position)
	}
}
