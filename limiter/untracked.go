package limiter

import "github.com/murmurate/murmurate/internal/limits/properties/algos"

// An untracked key has no slot for a limit. Its usage is zero, unless a sketch counted it
// while the table was full.

// sketchAt returns the ID of the sketch that counts c at now, and when that sketch expires
// if nothing more is charged.
func (c *Charge) sketchAt(now Instant) (id sketchID, ends int64) {
	id = sketchID{tag: c.Tag, algorithm: c.Limit.Algorithm, origin: c.Origin}
	period := int64(c.Limit.params().period)
	switch {
	case id.isBucket():
		return id, now.Mono + 1
	case c.Limit.Align == AlignCalendar:
		id.start, ends = c.Limit.calendarWindow(now.Wall)
	default:
		id.start = epochStart(now.Wall, period)
		ends = id.start + period
	}
	if algos.Of(id.algorithm).Fades {
		ends += period // the next window still reads it
	}
	return id, ends
}

// estimate returns the state to assume for an untracked key: the upper bound from its
// sketches, or the zero state if there are none.
func (s *shard) estimate(now Instant, subject Subject, c *Charge) state {
	if s.sketches == nil { // inlined fast path
		return state{}
	}
	return s.estimateFromSketch(now, subject, c)
}

// estimateFromSketch converts a key's sketch cells to a counter state. s.sketches must not be nil.
func (s *shard) estimateFromSketch(now Instant, subject Subject, c *Charge) state {
	if !s.sketches.hasLimit(c.Tag) {
		return state{}
	}

	key := slotKeyOf(subject, c.Tag)
	p := c.Limit.params()
	id, ends := c.sketchAt(now)
	current := s.sketches.find(id).estimate(key)

	switch {
	case id.isBucket():
		drainedAt := current + minClock
		if drainedAt > now.Mono {
			debt := mul128(uint64(drainedAt-now.Mono), p.count)
			return bucketWithDebt(debt, now.Mono, p).state()
		}
	case algos.Of(id.algorithm).Fades:
		previousID := id
		previousID.start -= int64(p.period)
		previous := s.sketches.find(previousID).estimate(key)
		if current != 0 || previous != 0 {
			return state{a: id.start, b: current, c: previous}
		}
	case current != 0:
		return state{a: current, b: ends}
	}
	return state{}
}

// chargeSketch adds the cost of an admitted charge to its sketch, which must exist.
func (s *shard) chargeSketch(now Instant, subject Subject, c *Charge) {
	key := slotKeyOf(subject, c.Tag)
	id, _ := c.sketchAt(now)
	k := s.sketches.find(id)
	if !id.isBucket() {
		k.raise(key, k.estimate(key)+c.Cost)
		return
	}

	// The new units begin to drain when the earlier ones have drained.
	p := c.Limit.params()
	drainsFrom := max(k.estimate(key)+minClock, now.Mono)
	timeToDrain := mul128(uint64(c.Cost), p.period).durationUp(p.count)
	drainedAt := drainsFrom + int64(timeToDrain)
	k.raise(key, drainedAt-minClock)
	k.ends = max(k.ends, drainedAt)
}

// rebuildIfNeeded grows a shard that has sketches before call is evaluated, if charging
// might grow it afterward. Growing drops expired counters, and the sketch estimates that
// replace them could change the result.
func (s *shard) rebuildIfNeeded(now Instant, call *Call) {
	if s.sketches != nil && !s.slots.hasRoom(len(call.Charges)) {
		s.rebuild(now, len(call.Charges))
	}
}

// peekUntracked evaluates a key that has no slot, without charging it.
func (s *shard) peekUntracked(subject Subject, c *Charge, q *request, r *Result) {
	estimated := s.estimateFromSketch(q.now, subject, c)
	if estimated == (state{}) {
		s.peekSlot(-1, q, r)
		return
	}
	evaluateWithHolds(estimated, q, r)
	r.Source = SourceSketch
}

// insertEstimated gives an untracked key a slot that starts from its estimated usage, and
// returns the index. The caller must have made room.
func (s *shard) insertEstimated(now Instant, call *Call, c *Charge) int {
	estimated := s.estimate(now, call.Subject, c)
	i := s.insert(slotKeyOf(call.Subject, c.Tag), c.Limit.Algorithm, c.Origin, call.counterLabel(c))
	s.slots.at(i).state = estimated
	return i
}

// resetUntracked clears the estimated usage of an untracked key. Sketch cells are shared
// and cannot be cleared, so it inserts an unused slot that hides them. It returns false if
// the table is full.
func (s *shard) resetUntracked(now Instant, subject Subject, c *Charge) bool {
	estimated := s.estimate(now, subject, c)
	if estimated == (state{}) {
		return true
	}
	if !s.makeRoomForOne(now, c.Origin, label{}) {
		return false
	}

	// The slot must last as long as the estimate that it hides.
	var r Result
	evaluate(estimated, &request{now: now, limit: c.Limit}, &r)
	at := s.insert(slotKeyOf(subject, c.Tag), c.Limit.Algorithm, c.Origin, label{})
	s.slots.at(at).expires = expiry(now.Mono, r.ResetAfter)
	return true
}
