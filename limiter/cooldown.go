package limiter

import "time"

// MaxCooldown is the longest allowed [Charge.Cooldown].
const MaxCooldown = MaxPeriod

// cooldownBit is set in cell.kind if the cell holds a cooldown. A cooldown has the
// same cellKey as its counter, so both lookups probe the same group.
const cooldownBit Algorithm = 1 << 7

// cooldownState is the state of a cooldown or a pause.
//
// Each call applies its own duration, but no call revives a cooldown after longest, so results do
// not depend on when the cell is swept. A cooldown ends early once its shortfall has been
// refunded.
type cooldownState struct {
	began   int64         // Instant.Mono
	longest time.Duration // the longest duration that any call gave it while it was active
	// tally is the shortfall, which is the units that the first denied call lacked, at most maxShortfall,
	// plus oneOffense for each earlier offense that an [Escalation] remembers.
	tally int64
}

const (
	maxShortfall = 1<<16 - 1
	oneOffense   = maxShortfall + 1
)

// cooldownStateOf interprets s as the state of a cooldown or a pause.
func cooldownStateOf(s state) cooldownState {
	return cooldownState{began: s.a, longest: time.Duration(s.b), tally: s.c}
}

func (c cooldownState) state() state { return state{a: c.began, b: int64(c.longest), c: c.tally} }

// end returns the Instant.Mono at which c ends.
func (c cooldownState) end() int64 { return c.began + int64(c.longest) }

// offenses returns the number of earlier offenses that c remembers.
func (c cooldownState) offenses() int64 { return c.tally / oneOffense }

// shortfall returns how many units must be refunded to end c.
func (c cooldownState) shortfall() int64 { return c.tally % oneOffense }

// cooldownLeft returns the time left in c's cooldown, or 0 if none is active. It extends
// the stored duration if c's is longer.
func (s *shard) cooldownLeft(now Instant, subject Subject, c *Charge) time.Duration {
	i := s.findCooldown(subject, c)
	if i < 0 {
		return 0
	}

	e := s.cells.at(i)
	cooldown := cooldownStateOf(e.state)
	age := time.Duration(now.Mono - cooldown.began)
	length := c.cooldownAfter(cooldown.offenses())
	if age >= cooldown.longest || age >= length {
		return 0
	}

	if length > cooldown.longest && !c.CooldownOnly {
		cooldown.longest = length
		e.state = cooldown.state()
		e.expires = expiry(cooldown.began, length+c.forgetAfter())
		s.markDirty(e)
	}
	return length - age
}

// findCooldown returns the cell index of c's cooldown, or -1.
func (s *shard) findCooldown(subject Subject, c *Charge) int {
	return s.cells.find(cellKeyOf(subject, c.Tag), c.Limit.Algorithm|cooldownBit)
}

// applyCooldown turns r into a denial if c has an active cooldown.
func (s *shard) applyCooldown(now Instant, subject Subject, c *Charge, r *Result) {
	if left := s.cooldownLeft(now, subject, c); left > 0 {
		r.denyForCooldown(left)
	}
}

// denyForCooldown turns r into a denial whose waits are at least left.
func (r *Result) denyForCooldown(left time.Duration) {
	r.denyFor(left)
	r.Remaining = 0
	r.ResetAfter = max(r.ResetAfter, left)
}

// denyFor is like denyForCooldown, but keeps the fields that show the counter's usage.
func (r *Result) denyFor(left time.Duration) {
	r.Allowed = false
	r.Contended = false
	r.Cooling = true
	r.Delay = 0

	if r.RetryAfter != Never {
		r.RetryAfter = max(r.RetryAfter, left)
	}
	switch {
	case r.Remaining > 0: // only the cooldown delays the next unit
		r.NextUnit = left
	case r.NextUnit != Never:
		r.NextUnit = max(r.NextUnit, left)
	}
}

// startCooldowns starts the cooldowns that a denied call triggers, and updates results.
// While any cooldown of the call is active, only limits with Extend start one. Otherwise
// calls with different costs could prolong the wait one limit at a time.
func (s *shard) startCooldowns(now Instant, call *Call, results []Result) {
	if call.Patient || !call.HasCooldowns() || s.pauseLeft(now, call.Subject) > 0 {
		return
	}

	active := s.inCooldown(now, call)
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		if c.triggersCooldown(r) && (c.Extend || !active) {
			s.startCooldown(now, call, c, r)
		}
	}
}

// HasCooldowns reports whether any charge of c sets a Cooldown.
func (c *Call) HasCooldowns() bool {
	for i := range c.Charges {
		if c.Charges[i].Cooldown > 0 {
			return true
		}
	}
	return false
}

// CooldownOnly reports whether every charge of c is [Charge.CooldownOnly].
func (c *Call) CooldownOnly() bool {
	for i := range c.Charges {
		if !c.Charges[i].CooldownOnly {
			return false
		}
	}
	return true
}

// inCooldown reports whether any limit of call has an active cooldown.
func (s *shard) inCooldown(now Instant, call *Call) bool {
	for i := range call.Charges {
		if c := &call.Charges[i]; c.Cooldown > 0 && s.cooldownLeft(now, call.Subject, c) > 0 {
			return true
		}
	}
	return false
}

// triggersCooldown reports whether r is a denial that starts a cooldown for c.
func (c *Charge) triggersCooldown(r *Result) bool {
	// A contended call may pass as soon as another is canceled, and a cost above the capacity is
	// denied whatever the usage. Neither shows that the key has used up its limit.
	return c.Cooldown > 0 && c.Cost > 0 && !r.Allowed && !r.Contended && r.RetryAfter != Never
}

// startCooldown starts or restarts c's cooldown after the denial r, and updates r. It does
// nothing if the table is full.
func (s *shard) startCooldown(now Instant, call *Call, c *Charge, r *Result) {
	subject := call.Subject
	i := s.findCooldown(subject, c)
	if i < 0 {
		if !s.makeRoomForOne(now, c.Origin, call.banLabel(c)) {
			return
		}
		i = s.insert(cellKeyOf(subject, c.Tag), c.Limit.Algorithm|cooldownBit, c.Origin, call.banLabel(c))
	}

	e := s.cells.at(i)
	s.correctLabel(e, call, call.banLabel(c))

	// A denial during the cooldown only restarts it. The offenses and the shortfall stay those of
	// the first denial.
	cooldown := cooldownStateOf(e.state)
	newOffense := !r.Cooling
	if newOffense {
		shortfall := min(c.Cost-r.Remaining, maxShortfall)
		cooldown.tally = c.offensesAt(now, cooldown)*oneOffense + shortfall
	}

	length := c.cooldownAfter(cooldown.offenses())
	cooldown.began = now.Mono
	cooldown.longest = length
	e.state = cooldown.state()
	e.expires = expiry(now.Mono, length+c.forgetAfter())

	if newOffense {
		s.keepChargesOpen(now, c.counterOf(subject), length)
	}
	s.markDirty(e)
	r.denyForCooldown(length)
}

// keepChargesOpen keeps the charges that are open on a counter for at least d, so that their
// refunds can end its cooldown.
func (s *shard) keepChargesOpen(now Instant, counter counterKey, d time.Duration) {
	if s.receipts == nil {
		return
	}

	open := s.receipts.open[counter]
	for i := range open {
		if o := &open[i]; o.until > now.Mono {
			o.until = max(o.until, now.Mono+refundableFor(d))
		}
	}
	if len(open) > 0 {
		s.changes.addList(counter)
	}
}

// relieveCooldown takes refunded units off the shortfall of c's cooldown, and ends the cooldown
// if its first denial was caused by them. That denial is then no offense.
func (s *shard) relieveCooldown(subject Subject, c *Charge, units int64) {
	i := s.findCooldown(subject, c)
	if i < 0 {
		return
	}

	e := s.cells.at(i)
	cooldown := cooldownStateOf(e.state)
	age := time.Duration(s.clock.Mono - cooldown.began)
	if age >= cooldown.longest { // it has ended, and its offense stands
		return
	}

	s.markDirty(e)
	switch {
	case units < cooldown.shortfall():
		cooldown.tally -= units
		e.state = cooldown.state()
	case cooldown.offenses() > 0:
		// End the cooldown now, but keep the cell for the earlier offenses. offensesAt counts an ended
		// cooldown as one more, so subtract one here.
		cooldown.longest = age
		cooldown.tally -= oneOffense
		e.state = cooldown.state()
	default:
		s.remove(i)
	}
}
