package limiter

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/ops"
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
		expired := h.expires <= now.Mono && !h.isLoan() // see expireLoans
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
}

// hold reserves the cost of every limit if all admit the call.
func (s *shard) hold(now Instant, call *Call, results []Result) error {
	open := s.holdsOn(call.Subject, now)
	if (s.holds != nil && s.holds.hasEnded(call.Hold)) || holdIndex(open, call.Hold) >= 0 {
		return &CallError{"hold", "its id was used before; make a new one of 128 random bits"}
	}
	if !s.peek(now, call, results) {
		s.startCooldowns(now, call, results)
		return nil
	}
	h := newHold(now, call)
	if len(h.units) == 0 {
		return nil
	}
	err := s.openHold(call.Subject, open, h)
	if err == nil {
		s.reportAdmitted(now, call, results)
	}
	return err
}

// openHold adds h to the holds that are open on subject, or returns ErrFull.
func (s *shard) openHold(subject Subject, open []hold, h hold) error {
	if len(open) >= maxSubjectHolds || !s.budget.holds.reserve(1) {
		return ErrFull
	}
	if !s.budget.reserveFor(h.origin, h.reserved) {
		s.budget.holds.release(1)
		return ErrFull
	}
	if s.holds == nil {
		s.holds = newHoldStore()
	}
	s.holds.open[subject] = append(open, h)
	s.changes.addHolds(subject)
	return nil
}

// reportAdmitted refreshes results from the current counters and marks them as allowed,
// keeping their delays.
func (s *shard) reportAdmitted(now Instant, call *Call, results []Result) {
	delays := [MaxCharges]time.Duration{}
	for i := range results {
		delays[i] = results[i].Delay
	}
	s.peek(now, call, results)
	for i := range results {
		results[i].admit(delays[i])
	}
}

// newHold returns the hold that call asks for.
func newHold(now Instant, call *Call) hold {
	h := hold{id: call.Hold, call: call.ID, expires: now.Mono + int64(call.Lapse), units: make([]heldUnits, 0, len(call.Charges)), reserved: call.openChargeCount(), origin: call.origin()}
	for i := range call.Charges {
		c := &call.Charges[i]
		if c.Cost == 0 {
			continue
		}
		h.units = append(h.units, heldUnits{c.Tag, c.Limit.Algorithm, c.unitsToHold()})
		h.reserved++
		if c.Limit.Algorithm == SlidingLog {
			h.reserved++
		}
	}
	return h
}

// lostHold reports whether call is the first confirmation of units that no hold reserves.
func (s *shard) lostHold(now Instant, call *Call) bool {
	if !ops.Of(call.Op).Confirms || holdIndex(s.holdsOn(call.Subject, now), call.Hold) >= 0 {
		return false
	}
	repeated := (s.holds != nil && s.holds.hasEnded(call.Hold)) || s.leaseSlotCount(now, call) > 0
	return !repeated && slices.ContainsFunc(call.Charges, func(c Charge) bool { return c.Cost > 0 })
}

// confirm ends the call's hold and charges its costs, even if they exceed the limits. If
// the hold has already ended, it only peeks.
func (s *shard) confirm(now Instant, call *Call, results []Result) error {
	if s.holds != nil && s.holds.hasEnded(call.Hold) {
		s.peek(now, call, results)
		return nil
	}
	reserved := 0
	open := s.holdsOn(call.Subject, now)
	if at := holdIndex(open, call.Hold); at >= 0 {
		reserved = open[at].reserved
	}
	s.peek(now, call, results) // trims the logs, as makeRoom requires
	if err := s.makeRoom(now, call, reserved-call.openChargeCount()); err != nil {
		return err
	}
	if call.Purpose != ForReconcile { // such a call has no hold
		s.endHold(now, call, 0)
	}
	for i := range call.Charges {
		if c := &call.Charges[i]; c.changesCounter() {
			s.forceCharge(now, call, c)
		}
		results[i].Delay = 0
	}
	s.reportAdmitted(now, call, results)
	s.recordOpenCharges(now, call, results)
	return nil
}

// cancel ends the call's hold without charging it, and then peeks.
func (s *shard) cancel(now Instant, call *Call, results []Result) {
	open := s.holdsOn(call.Subject, now)
	if s.holds == nil || !s.holds.hasEnded(call.Hold) {
		room := 0
		if at := holdIndex(open, call.Hold); at >= 0 {
			room = open[at].reserved
		}
		s.endHold(now, call, room)
	}
	s.peek(now, call, results)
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
	s.changes.addEnded(endedHold{call.Hold, call.Subject.Lo, now.Mono})
	s.changes.addHolds(call.Subject)
}

// forceCharge charges c even if that exceeds its limit. The caller must have made room.
func (s *shard) forceCharge(now Instant, call *Call, c *Charge) {
	i := s.find(call.Subject, c)
	if i < 0 {
		i = s.insertEstimated(now, call.Subject, c)
	}
	s.forceChargeSlot(s.slots.at(i), &request{now: now, limit: c.Limit, cost: c.Cost, take: true, late: call.isLate()})
}

// forceChargeSlot charges q's cost to the counter at e, even if that exceeds its limit.
func (s *shard) forceChargeSlot(e *slot, q *request) {
	switch t := q.limit.params(); {
	case e.algorithm == SlidingLog:
		s.pushToLog(e, q.now.Mono, q.cost)
	case q.late && e.algorithm.isBucket():
		s.chargeLate(e, q, t)
	default:
		seen := s.load(e, q)
		s.store(e, q, seen, forceCharge(seen, q, q.cost))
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
		s.holdsOn(subject, now)
	}
	s.holds.forgetOld(now.Mono)
	if s.holds.empty() {
		s.holds = nil
	}
}
