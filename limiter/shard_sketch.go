package limiter

// takeRoughly charges a call that all limits admit, and for whose new counters
// there is no room: sketches count for them. ErrFull: they cannot.
func (s *shard) takeWithSketches(now Instant, call *Call, results []Result) error {
	if _, others := s.entriesNeeded(call); others+call.openChargeCount() > 0 || !s.canSketch(call) || !s.openSketches(now, call) {
		return ErrFull
	}
	open := s.holdsAgainst(call, now)
	for i := range call.Charges {
		c, r := &call.Charges[i], &results[i]
		if !c.changesCounter() {
			continue
		}
		q := request{now: now, limit: c.Limit, cost: c.Cost, held: heldBy(open, c), take: true}
		if s.find(call.Subject, c) >= 0 {
			s.chargeOne(call.Subject, c, &q, r)
			continue
		}
		evaluateWithHolds(s.estimateFromSketch(now, call.Subject, c), &q, r)
		r.Source = SourceSketch
		s.chargeSketch(now, call.Subject, c)
	}
	return nil
}

// needsSlot reports whether charging c takes a slot that is not there.
func (s *shard) needsSlot(subject Subject, c *Charge) bool {
	return c.changesCounter() && s.find(subject, c) < 0
}

// sketchesAll reports whether sketches can count for all slots that are missing.
func (s *shard) canSketch(call *Call) bool {
	for i := range call.Charges {
		if c := &call.Charges[i]; s.needsSlot(call.Subject, c) && !c.sketchable() {
			return false
		}
	}
	return true
}

// openSketches makes those that are needed, and reports whether there was room.
func (s *shard) openSketches(now Instant, call *Call) bool {
	if s.sketches == nil {
		s.sketches = new(sketchStore)
	}
	for i := range call.Charges {
		if c := &call.Charges[i]; s.needsSlot(call.Subject, c) && !s.openSketch(now, c) {
			return false
		}
	}
	return true
}

// openSketch makes that of c. A sliding window always has that of the window
// before as well, in whose place comes that of the next.
func (s *shard) openSketch(now Instant, c *Charge) bool {
	id, ends := c.sketchAt(now)
	if !s.sketches.open(now, id, ends, s.budget) {
		return false
	}
	if id.algorithm != SlidingWindow {
		return true
	}
	period := int64(c.Limit.params().period)
	id.start -= period
	return s.sketches.open(now, id, ends-period, s.budget)
}

// sketchable reports whether c can be counted without a slot. A bucket must
// drain within the longest period, so that no cell outlasts the clock, and a
// window must be one that all keys share.
func (c *Charge) sketchable() bool {
	l := c.Limit
	switch t := l.params(); l.Algorithm {
	case TokenBucket, LeakyBucket:
		return c.Cooldown == 0 && mul128(t.capacity, t.period).durationUp(t.count) <= MaxPeriod
	case FixedWindow, SlidingWindow:
		return c.Cooldown == 0 && !l.Durable && l.Align != AlignFirst
	default:
		return false
	}
}

// sweepSketches drops those that do not matter, and the book once it is empty.
func (s *shard) sweepSketches(now Instant) {
	if s.sketches == nil {
		return
	}
	if s.sketches.sweep(now); len(s.sketches.all) == 0 {
		s.sketches = nil
	}
}
