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
	e, t, units := s.slots.at(i), c.Limit.params(), min(c.Cost, maxSpent)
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
	if s.markDirty(e); e.unused() {
		s.remove(i)
	}
}
