package limiter

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
)

// holdsOn returns the subject's open holds, after removing expired ones.
func (s *shard) holdsOn(subject Subject, now Instant) []hold {
	if s.holds == nil { // inlined fast path
		return nil
	}
	return s.dropExpiredHolds(subject, now)
}

// dropExpiredHolds removes the subject's expired holds, except loans, and returns the rest.
func (s *shard) dropExpiredHolds(subject Subject, now Instant) []hold {
	open := s.holds.open[subject]
	live := slices.DeleteFunc(open, func(h hold) bool {
		// The tokens of an expired loan count as spent, so it stays until expireLoans charges them.
		expired := h.expires <= now.Mono && !h.isLoan()
		if expired {
			s.freeHold(&h)
		}
		return expired
	})
	if len(live) < len(open) {
		s.setHolds(subject, live)
	}
	return live
}

// freeHold returns h and its reserved entries to the budgets.
func (s *shard) freeHold(h *hold) {
	s.budget.release(h.reserved)
	s.budget.holds.release(1)
}

// setHolds replaces the subject's open holds.
func (s *shard) setHolds(subject Subject, live []hold) {
	if len(live) == 0 {
		delete(s.holds.open, subject)
	} else {
		s.holds.open[subject] = live
	}

	if invariants.Enabled {
		s.holds.checkSubject(subject)
	}
}

// hold reserves the cost of every limit if all admit the call.
func (s *shard) hold(now Instant, call *Call, results []Result) error {
	open := s.holdsOn(call.Subject, now)
	if s.holdHasEnded(call.Hold) || holdIndex(open, call.Hold) >= 0 {
		return &CallError{Field: "hold", Detail: "its id was used before; make a new one of 128 random bits"}
	}

	admitted := s.peek(now, call, results)
	if !admitted {
		s.startCooldowns(now, call, results)
		return nil
	}

	h := newHold(now, call)
	if len(h.units) == 0 { // every cost is 0
		return nil
	}
	if err := s.openHold(now, call, open, h); err != nil {
		return err
	}

	s.reportAdmitted(now, call, results)
	return nil
}

// holdHasEnded reports whether the shard remembers that the hold was confirmed or canceled.
func (s *shard) holdHasEnded(id HoldID) bool {
	return s.holds != nil && s.holds.hasEnded(id)
}

// openHold adds h to the holds that are open on the call's subject, or returns ErrFull.
func (s *shard) openHold(now Instant, call *Call, open []hold, h hold) error {
	if len(open) >= maxSubjectHolds {
		return ErrFull
	}
	if !s.budget.holds.reserve(1) {
		return ErrFull
	}
	if !s.reserveForCall(now, call, h.reserved) {
		s.budget.holds.release(1)
		return ErrFull
	}

	if s.holds == nil {
		s.holds = newHoldStore()
	}
	s.setHolds(call.Subject, append(open, h))
	s.changes.addHolds(call.Subject)
	return nil
}

// reportAdmitted refreshes results from the current counters and marks them as allowed,
// keeping their delays.
func (s *shard) reportAdmitted(now Instant, call *Call, results []Result) {
	delays := [MaxCharges]time.Duration{}
	for i := range results {
		delays[i] = results[i].Delay
	}

	// The counters and holds now include this call, so peek judges one more call like it. Its
	// numbers are right for this call, but its verdicts and delays are not.
	s.peek(now, call, results)
	for i := range results {
		results[i].admit(delays[i])
	}
}

// newHold returns the hold that call asks for.
func newHold(now Instant, call *Call) hold {
	h := hold{
		id:       call.Hold,
		call:     call.ID,
		expires:  now.Mono + int64(call.Lapse),
		units:    make([]heldUnits, 0, len(call.Charges)),
		reserved: call.openChargeCount(),
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		if c.Cost == 0 {
			continue
		}

		h.units = append(h.units, heldUnits{tag: c.Tag, algorithm: c.Limit.Algorithm, cost: c.unitsToHold()})

		// The confirmation must not find the table full. Reserve an entry even for a counter that
		// exists, because it may expire first. A log may need a new block as well.
		h.reserved++
		if c.Limit.Algorithm == SlidingLog {
			h.reserved++
		}
	}
	return h
}

// lostHold reports whether call confirms a hold that has expired, or that this table never had.
func (s *shard) lostHold(now Instant, call *Call) bool {
	if !call.Op.Properties().Confirms {
		return false
	}

	open := s.holdsOn(call.Subject, now)
	if holdIndex(open, call.Hold) >= 0 {
		return false
	}

	repeated := s.holdHasEnded(call.Hold) || s.leaseSlotCount(now, call) > 0
	if repeated {
		return false
	}

	// A Hold whose costs are all 0 stores nothing, so it had nothing to lose.
	return slices.ContainsFunc(call.Charges, func(c Charge) bool { return c.Cost > 0 })
}

// holdHasLostRoom reports whether call confirms an open hold of conserved limits that no longer have room for it.
// No replica confirms a hold, so another node may have spent escrow without knowing of it. The owner has
// then been charged that escrow, or passes a call whose limits are reduced by it.
//
// Only the counts matter here. A cooldown or a pause that has begun since the hold does not deny the call.
func (s *shard) holdHasLostRoom(now Instant, call *Call) bool {
	if !call.Conserve || !call.Op.Properties().Confirms || holdIndex(s.holdsOn(call.Subject, now), call.Hold) < 0 {
		return false
	}

	others := s.holdsAgainst(call, now)
	for i := range call.Charges {
		c := &call.Charges[i]
		q := request{now: now, limit: c.Limit, cost: c.Cost, held: heldBy(others, c)}
		r := Result{Allowed: true}
		switch {
		case c.Limit.Durable: // it has no escrow
		case c.occupies():
			concurrency(s.holdersOf(now, call.Subject, c), &q, &r)
		case c.changesCounter():
			s.peekCell(s.find(call.Subject, c), &q, &r)
		}
		if !r.Allowed {
			return true
		}
	}
	return false
}

// confirm ends the call's hold and charges its costs, even if they exceed the limits. If
// the hold has already ended, it only peeks.
func (s *shard) confirm(now Instant, call *Call, results []Result) error {
	if s.holdHasEnded(call.Hold) {
		s.peek(now, call, results)
		return nil
	}

	reserved := s.entriesOfHold(now, call)
	s.peek(now, call, results) // trims the logs, as makeRoom requires
	if err := s.makeRoom(now, call, reserved-call.openChargeCount()); err != nil {
		return err
	}

	// A reconciled call has no hold. For any other, makeRoom has taken over the hold's entries,
	// so endHold must release none.
	if call.Purpose != ForReconcile {
		s.endHold(now, call, 0)
	}

	for i := range call.Charges {
		if c := &call.Charges[i]; c.changesCounter() {
			s.forceCharge(now, call, c)
		}
		results[i].Delay = 0 // the Hold has already reported it
	}
	s.reportAdmitted(now, call, results)
	s.recordOpenCharges(now, call, results)
	return nil
}

// cancel ends the call's hold without charging it, and then peeks.
func (s *shard) cancel(now Instant, call *Call, results []Result) {
	reserved := s.entriesOfHold(now, call)

	// An unknown hold is recorded as ended too. If the Cancel has overtaken its Hold, that Hold
	// is then refused.
	if !s.holdHasEnded(call.Hold) {
		s.endHold(now, call, reserved)
	}
	s.peek(now, call, results)
}

// entriesOfHold returns the entries that the call's hold has reserved, or 0 if it is not open.
func (s *shard) entriesOfHold(now Instant, call *Call) int {
	open := s.holdsOn(call.Subject, now)
	if at := holdIndex(open, call.Hold); at >= 0 {
		return open[at].reserved
	}
	return 0
}

// endHold records that the call's hold has ended. If the hold is open, endHold removes it
// and releases the given number of reserved entries.
func (s *shard) endHold(now Instant, call *Call, reserved int) {
	if s.holds == nil {
		s.holds = newHoldStore()
	}
	open := s.holds.open[call.Subject]
	if at := holdIndex(open, call.Hold); at >= 0 {
		open[at].reserved = reserved
		s.freeHold(&open[at])
		s.setHolds(call.Subject, slices.Delete(open, at, at+1))
	}

	s.holds.forgetOld(now.Mono)
	s.holds.end(call.Hold, call.Subject, now.Mono)

	s.changes.addEnded(endedHold{id: call.Hold, lo: call.Subject.Lo, at: now.Mono})
	s.changes.addHolds(call.Subject)
}

// forceCharge charges c even if that exceeds its limit. The caller must have made room.
func (s *shard) forceCharge(now Instant, call *Call, c *Charge) {
	i := s.find(call.Subject, c)
	if i < 0 {
		i = s.insertCounter(call, c)
	}

	q := request{now: now, limit: c.Limit, cost: c.Cost, take: true, late: call.isLate()}
	s.forceChargeCell(s.cells.at(i), &q)
}

// forceChargeCell charges q's cost to the counter at e, even if that exceeds its limit.
func (s *shard) forceChargeCell(e *cell, q *request) {
	switch {
	case e.algorithm() == SlidingLog:
		s.chargeLog(e, q)
	case q.late && e.algorithm().isBucket():
		// The limit may have changed since the check, so the bucket must not drain at q's rate.
		s.chargeLate(e, q, q.limit.params())
	default:
		seen := s.load(e, q)
		next := forceCharge(seen, q, q.cost)
		s.store(e, q, seen, next)
	}
	s.markDirty(e)
}

// sweepHolds removes expired holds, loans and records of ended holds, and frees an empty store.
// It does the same for tentative charges.
func (s *shard) sweepHolds(now Instant) {
	s.sweepTentative(now)
	if s.holds == nil {
		return
	}

	for subject := range s.holds.open {
		s.expireLoans(subject, now)
		s.dropExpiredHolds(subject, now)
	}

	s.holds.forgetOld(now.Mono)
	if s.holds.empty() {
		s.holds = nil
	}
}
