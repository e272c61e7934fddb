package limiter

import (
	"slices"
)

// isAdjustment reports whether c is an Adjust that a node has made.
func (c *Call) isAdjustment() bool {
	return c.Op == Adjust && c.Stamp != nil && c.Stamp.Adjustment != nil
}

// adjust adds the Units of changes to the call's counters. It changes nothing if it returns ErrFull.
func (s *shard) adjust(now Instant, call *Call, results []Result, changes []DurableChange) error {
	// The ledger recognizes a repeated adjustment, but a standby gets the ordinary counters before
	// the ledger's record. After a failover between the two, only the call's ID in the table keeps a
	// repeat from changing those counters again.
	if call.ID != (CallID{}) && s.findID(now, call) == nil {
		if err := s.adjustOrdinary(now, call, results, changes); err != nil {
			return err
		}
		s.putID(newIDRecord(now, call))
	}

	s.correctPinned(now, call, results, changes)
	return nil
}

// adjustOrdinary changes the limits that are not durable.
func (s *shard) adjustOrdinary(now Instant, call *Call, results []Result, changes []DurableChange) error {
	// Only added units can need new entries, so make room for a call that has just those as its costs.
	added := *call
	added.Charges = slices.Clone(call.Charges)
	for i := range added.Charges {
		if c := &added.Charges[i]; !c.isPinned() {
			c.Cost = max(changes[i].Units, 0)
		}
	}

	s.peek(now, call, results) // trims the logs, as makeRoom requires
	if slices.ContainsFunc(added.Charges, func(c Charge) bool { return c.changesCounter() }) {
		if err := s.makeRoom(now, &added, 0); err != nil {
			return err
		}
	}

	for i, c := range added.Charges {
		switch {
		case c.changesCounter():
			c.Cost = s.cappedCost(now, call.Subject, &c)
			s.forceCharge(now, call, &c)
		case !c.isPinned() && changes[i].Units < 0:
			c.Cost = -changes[i].Units
			s.relieveCooldown(call.Subject, &c, c.Cost)
			s.refundNewest(now, call.Subject, &c)
		}
	}

	s.peek(now, call, results) // gives new counters their expiry
	return nil
}
