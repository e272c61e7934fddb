package limiter

import (
	"github.com/murmurate/murmurate/internal/limits/billinganchor"
	"github.com/murmurate/murmurate/internal/limits/properties/algos"
)

// takeWithSketches charges an admitted call in a full table, using sketches for the
// counters that have no slot. It returns ErrFull if sketches cannot count the call.
func (s *shard) takeWithSketches(now Instant, call *Call, results []Result) error {
	// A sketch can replace a counter, but not a log block, a holder or an open charge.
	_, others := s.entriesNeeded(call)
	if others+call.openChargeCount() > 0 || !s.canSketch(call) {
		return ErrFull
	}

	// Open all sketches before charging any, so that an error leaves nothing charged.
	if !s.openSketches(now, call) {
		return ErrFull
	}

	open := s.holdsAgainst(call, now)
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		if !c.changesCounter() {
			continue
		}

		q := request{now: now, limit: c.Limit, cost: c.Cost, held: heldBy(open, c), take: true}
		if s.find(call.Subject, c) >= 0 {
			s.chargeOne(call, c, &q, r)
			continue
		}

		estimated := s.estimateFromSketch(now, call.Subject, c)
		evaluateWithHolds(estimated, &q, r)
		r.Source = SourceSketch
		s.chargeSketch(now, call.Subject, c)
	}
	return nil
}

// needsSlot reports whether charging c requires a new slot.
func (s *shard) needsSlot(subject Subject, c *Charge) bool {
	return c.changesCounter() && s.find(subject, c) < 0
}

// canSketch reports whether every charge of call that needs a new slot can use a sketch instead.
func (s *shard) canSketch(call *Call) bool {
	for i := range call.Charges {
		if c := &call.Charges[i]; s.needsSlot(call.Subject, c) && !c.sketchable() {
			return false
		}
	}
	return true
}

// openSketches creates the sketches that call needs, and reports whether there was room.
func (s *shard) openSketches(now Instant, call *Call) bool {
	if s.sketches == nil {
		s.sketches = new(sketchStore)
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		if !s.needsSlot(call.Subject, c) {
			continue
		}
		if !s.openSketch(now, c) {
			return false
		}
	}
	return true
}

// openSketch creates c's sketch if necessary, and reports whether there was room. A sliding
// window also gets a sketch for the previous window, which the next window reuses.
func (s *shard) openSketch(now Instant, c *Charge) bool {
	id, ends := c.sketchAt(now)
	if !s.sketches.open(now, id, ends, s.budget) {
		return false
	}
	if !algos.Of(id.algorithm).Fades {
		return true
	}
	period := int64(c.Limit.params().period)
	id.start -= period
	return s.sketches.open(now, id, ends-period, s.budget)
}

// sketchable reports whether c can be counted in a sketch instead of a slot.
func (c *Charge) sketchable() bool {
	// Bills and thresholds need exact counts, and a cooldown needs a slot of its own.
	l := c.Limit
	if l.Billed() || l.notifies() || c.Cooldown != 0 {
		return false
	}

	switch l.Algorithm {
	case TokenBucket, LeakyBucket:
		// A cell holds the time at which the bucket will have drained, which must not overflow.
		p := l.params()
		timeToDrain := mul128(p.capacity, p.period).durationUp(p.count)
		return timeToDrain <= MaxPeriod
	case FixedWindow, SlidingWindow:
		// A sketch covers one window, so that window must be the same for all keys.
		return !l.Durable && l.Align != AlignFirst && !billinganchor.Is(l.Anchor)
	case SlidingLog, Concurrency, Quota: // a sketch cannot hold a list, and a quota must be exact
	}
	return false
}

// sweepSketches drops expired sketches and frees an empty store.
func (s *shard) sweepSketches(now Instant) {
	if s.sketches == nil {
		return
	}
	s.sketches.sweep(now)
	if len(s.sketches.all) == 0 {
		s.sketches = nil
	}
}
