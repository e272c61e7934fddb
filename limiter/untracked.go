package limiter

// A newcomer is a key without a slot for some limit. It is as if unused, unless
// a sketch has counted it while the table was full.

// sketchAt names the sketch that counts for c at now, and says from when on it
// does not matter if nothing more is charged.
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
	if id.algorithm == SlidingWindow {
		ends += period // as the window before the next
	}
	return id, ends
}

// guess is the counter of a newcomer: unused, or with the most that it can have
// spent by what the sketches say.
func (s *shard) estimate(now Instant, subject Subject, c *Charge) state {
	if s.sketches == nil { // inlined, for nearly every call
		return state{}
	}
	return s.estimateFromSketch(now, subject, c)
}

func (s *shard) estimateFromSketch(now Instant, subject Subject, c *Charge) state {
	if !s.sketches.hasLimit(c.Tag) {
		return state{}
	}
	key, t := slotKeyOf(subject, c.Tag), c.Limit.params()
	id, ends := c.sketchAt(now)
	current, start := s.sketches.find(id).estimate(key), id.start
	if id.isBucket() {
		until := current + minClock
		if until <= now.Mono {
			return state{}
		}
		return bucketWithDebt(mul128(uint64(until-now.Mono), t.count), now.Mono, t).state()
	}
	if id.algorithm == SlidingWindow {
		id.start -= int64(t.period)
		if previous := s.sketches.find(id).estimate(key); current|previous != 0 {
			return state{start, current, previous}
		}
	} else if current != 0 {
		return state{a: current, b: ends}
	}
	return state{}
}

// spend charges c, which its limit admits, to its sketch.
func (s *shard) chargeSketch(now Instant, subject Subject, c *Charge) {
	key := slotKeyOf(subject, c.Tag)
	id, _ := c.sketchAt(now)
	k := s.sketches.find(id)
	if !id.isBucket() {
		k.raise(key, k.estimate(key)+c.Cost)
		return
	}
	t := c.Limit.params()
	until := max(k.estimate(key)+minClock, now.Mono) + int64(mul128(uint64(c.Cost), t.period).durationUp(t.count))
	k.raise(key, until-minClock)
	k.ends = max(k.ends, until)
}

// expireFirst drops what has expired before call is judged, if making room for it
// would drop that afterwards: sketches may say more of the call's own counters.
func (s *shard) rebuildIfNeeded(now Instant, call *Call) {
	if s.sketches != nil && !s.slots.hasRoom(len(call.Charges)) {
		s.rebuild(now, len(call.Charges))
	}
}

// askNewcomer is ask for one.
func (s *shard) peekUntracked(subject Subject, c *Charge, q *request, r *Result) {
	estimated := s.estimateFromSketch(q.now, subject, c)
	if estimated == (state{}) {
		s.peekSlot(-1, q, r)
		return
	}
	evaluateWithHolds(estimated, q, r)
	r.Source = SourceSketch
}

// enter gives a newcomer a slot, for which there is room. Its counter goes on
// from what is known of it.
func (s *shard) insertEstimated(now Instant, subject Subject, c *Charge) int {
	estimated := s.estimate(now, subject, c)
	i := s.insert(slotKeyOf(subject, c.Tag), c.Limit.Algorithm, c.Origin)
	s.slots.at(i).state = estimated
	return i
}

// acquit makes a newcomer, whose counter was reset, as if unused. A sketch can
// forget nobody, as its cells are those of others too: who is in one needs an
// unused slot, and acquit reports whether there was room for it.
func (s *shard) resetUntracked(now Instant, subject Subject, c *Charge) bool {
	estimated := s.estimate(now, subject, c)
	if estimated == (state{}) {
		return true
	}
	if !s.makeRoomForOne(now, c.Origin) {
		return false
	}
	var r Result
	evaluate(estimated, &request{now: now, limit: c.Limit}, &r)
	e := s.slots.at(s.insert(slotKeyOf(subject, c.Tag), c.Limit.Algorithm, c.Origin))
	e.expires = expiry(now.Mono, r.ResetAfter)
	return true
}
