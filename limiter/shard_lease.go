package limiter

import "slices"

// acquire charges every limit if all admit the call, and gives its lease a slot in each
// concurrency limit.
func (s *shard) acquire(now Instant, call *Call, results []Result) error {
	// If the lease has a slot, an earlier attempt of this call was admitted and charged.
	if s.leaseSlotCount(now, call) > 0 {
		s.reportAdmitted(now, call, results)
		return nil
	}

	admitted := s.peek(now, call, results)
	if !admitted {
		s.startCooldowns(now, call, results)
		return nil
	}

	// This also reserves the entries for the holders that are added below.
	if err := s.charge(now, call, results); err != nil {
		return err
	}

	for i := range call.Charges {
		if c := &call.Charges[i]; c.occupies() {
			s.occupyOne(now, call, c, &results[i])
		}
	}
	return nil
}

// occupy confirms a hold and gives the call's lease a slot in each concurrency limit. An
// open hold guarantees the slots. Without one, the lease gets only those that are free.
func (s *shard) occupy(now Instant, call *Call, results []Result) error {
	// confirm ends the hold, so look at it first.
	held := holdIndex(s.holdsOn(call.Subject, now), call.Hold) >= 0
	repeated := s.holdHasEnded(call.Hold)
	if err := s.confirm(now, call, results); err != nil {
		return err
	}
	if repeated {
		return nil
	}

	// confirm has reserved an entry for each holder. Each is either used or released here.
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		if !c.occupies() {
			continue
		}

		s.peekConcurrency(now, call, c, r)
		holders := s.holdersOf(now, call.Subject, c)
		switch {
		case holderIndex(holders, call.Lease) >= 0:
			// An earlier attempt took the slot.
			s.budget.release(1)
			r.admit(0)
		case held || r.Allowed:
			s.occupyOne(now, call, c, r)
		default:
			// The hold is gone, and no slot is free. A rate limit can go into debt, but a
			// concurrency limit must not be exceeded.
			s.budget.release(1)
		}
	}
	return nil
}

// occupyOne gives the call's lease a slot in c's limit and marks r as allowed. The caller
// must have made room.
func (s *shard) occupyOne(now Instant, call *Call, c *Charge, r *Result) {
	holders := s.holdersOf(now, call.Subject, c)
	h := holder{lease: call.Lease, inline: c.Origin == OriginInline, group: c.Group}
	s.countHolder(&h)
	s.addHolder(now, call, c, holders, h)

	s.peekConcurrency(now, call, c, r)
	r.admit(0)
}

// addHolder adds h to the holders of c, with the call's TTL.
func (s *shard) addHolder(now Instant, call *Call, c *Charge, holders []holder, h holder) {
	ttl := min(int64(call.TTL), int64(c.Limit.params().period))
	id := c.counterOf(call.Subject)
	h.expires = now.Mono + ttl

	s.setHolders(id, insertHolder(holders, h))
	recordEdit(s.changes, id, holderAdded(h))
}

// renewHolder restarts the TTL of holders[at], which is the call's lease.
func (s *shard) renewHolder(now Instant, call *Call, c *Charge, holders []holder, at int) {
	h := holders[at] // a renewal carries neither the origin nor the group

	// The list is sorted by expiry, so the holder is removed and inserted again.
	holders = slices.Delete(holders, at, at+1)
	recordEdit(s.changes, c.counterOf(call.Subject), holderRemoved(call.Lease))
	s.addHolder(now, call, c, holders, h)
}

// peekConcurrency evaluates c's concurrency limit without occupying a slot.
func (s *shard) peekConcurrency(now Instant, call *Call, c *Charge, r *Result) {
	open := s.holdsOn(call.Subject, now)
	q := request{now: now, limit: c.Limit, cost: c.Cost, held: heldBy(open, c)}
	concurrency(s.holdersOf(now, call.Subject, c), &q, r)
}

// leaseSlotCount returns the number of the call's limits in which its lease has a slot.
func (s *shard) leaseSlotCount(now Instant, call *Call) (n int) {
	for i := range call.Charges {
		c := &call.Charges[i]
		if c.occupies() && holderIndex(s.holdersOf(now, call.Subject, c), call.Lease) >= 0 {
			n++
		}
	}
	return n
}

// renew restarts the TTL of the lease's slots if it still has all of them.
func (s *shard) renew(now Instant, call *Call, results []Result) {
	hasAllSlots := s.leaseSlotCount(now, call) == len(call.Charges)
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		holders := s.holdersOf(now, call.Subject, c)
		at := holderIndex(holders, call.Lease)
		if hasAllSlots {
			s.renewHolder(now, call, c, holders, at)
		}

		// The verdict says whether the lease has its slot, not whether another slot is free.
		s.peekConcurrency(now, call, c, r)
		r.admit(0)
		if at < 0 {
			r.Allowed = false
			r.RetryAfter = Never
		}
	}
}

// releaseLease frees the slots of the call's lease, and then peeks.
func (s *shard) releaseLease(now Instant, call *Call, results []Result) {
	for i := range call.Charges {
		s.removeHolder(now, call.Charges[i].counterOf(call.Subject), call.Lease)
	}
	s.peek(now, call, results)
}
