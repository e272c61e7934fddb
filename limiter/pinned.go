package limiter

import (
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
)

// A node's ledger stores and replicates the durable counters. The owner's table has a copy of each,
// so that it can decide all limits of a call together. Such a copy is called pinned. The table leaves
// it out of the states that it encodes for handoff and replication, because the ledger sends it.
//
// An ordinary call that changes such a counter unpins it, as happens when a limit stops being
// durable. If the limit becomes durable again, counting continues from the table's count or the
// ledger's, whichever is higher.

// Pin sets a durable counter, unless ordinary calls have counted more. It may take the table beyond
// MaxKeys. It is for the node's ledger, and cannot be used outside this module.
func (t *Table) Pin(now Instant, id CounterID, c DurableCounter) {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pin(now.clamp(), id, c.Group, c)
}

// Remove deletes a counter without reporting that as a change. It is for the node's ledger.
func (t *Table) Remove(id CounterID) {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropCounter(counterKey{cellKey: cellKeyOf(id.Subject, id.Tag), algorithm: id.Algorithm})
}

// pin implements Pin. It returns the counter's cell, or nil if it is unused.
func (s *shard) pin(now Instant, id CounterID, group uint32, c DurableCounter) *cell {
	if c.End <= now.Wall {
		c = DurableCounter{}
	}
	unusedInLedger := c.End == 0

	key := cellKeyOf(id.Subject, id.Tag)
	at := s.cells.find(key, id.Algorithm)
	if at < 0 {
		if unusedInLedger {
			return nil
		}

		s.rebuildIfFull(now)
		s.budget.add(1)
		at = s.insert(key, id.Algorithm, OriginPolicy, label{group: group})
	}
	e := s.cells.at(at)
	if !e.essential() || s.unlabeled > 0 {
		s.relabel(e, e.origin(), label{group: group})
	}

	// An open window that is not pinned was counted without the ledger: while the limit was not
	// durable, or by a node of release 0.3.
	own := windowStateOf(e.state)
	countedByTable := e.flags&pinned == 0 && own.end > now.Wall
	switch {
	case countedByTable && own.used > c.Used:
		return e
	case countedByTable && own.end == c.End && c.Reports == 0:
		// Release 0.3 keeps the reported thresholds only in its table. Dropping them would
		// report each threshold again.
		c.Reports = own.reports
	case unusedInLedger:
		s.remove(at)
		return nil
	}

	e.state = windowState{used: min(max(c.Used, 0), maxSpent), end: min(c.End, maxClock), reports: c.Reports}.state()
	e.expires = expiry(now.Mono, time.Duration(c.End-now.Wall))
	e.flags |= pinned
	return e
}

// isPinned reports whether the ledger has c's counter.
func (c *Charge) isPinned() bool {
	return c.Limit.Durable && c.Limit.Algorithm.Windowed() && !c.CooldownOnly
}

// DoPinned is like [Table.Do] for a call whose durable counters, ID and receipt the ledger keeps.
// changes has an element for each charge. For a durable limit, it passes the ledger's counter in,
// and receives the counter after the call. A Settle changes only the durable limits.
// DoPinned cannot be used outside this module.
func (t *Table) DoPinned(now Instant, call *Call, results []Result, attempt Attempt, changes []DurableChange) error {
	if err := call.validate(len(results)); err != nil {
		return err
	}

	now = now.clamp()
	err := t.doPinned(now, call, results, attempt, changes)
	if errors.Is(err, ErrFull) {
		freed := t.reclaim(now)
		if freed {
			err = t.doPinned(now, call, results, attempt, changes)
		}
	}
	return err
}

// doPinned locks the subject's shard and decides a validated call for DoPinned.
func (t *Table) doPinned(now Instant, call *Call, results []Result, attempt Attempt, changes []DurableChange) (err error) {
	partition := t.partitions.of(call.Subject.Lo)
	s := t.shard(partition)
	s.mu.Lock()
	defer t.unlockAndForget(s)
	if !t.partitions.isOpen(partition) {
		return ErrElsewhere
	}

	now = t.advance(s, now)
	clear(results)
	if s.holds != nil {
		s.expireLoans(call.Subject, now)
	}

	s.loadPinned(now, call, changes)
	defer s.readPinned(call, changes)

	notifies := call.notifies() && call.Op.mayCharge()
	if notifies {
		s.armThresholds(now, call)
	}

	cascades := call.SpillCascades()
	switch {
	case call.Op == Adjust:
		err = s.adjust(now, call, results, changes)
	case call.Op.Properties().Corrects:
		s.correctPinned(now, call, results, changes)
	case cascades != nil && call.Purpose != ForReconcile:
		// A reconciled call is excluded because the ledger divides its cost among the cascade's limits.
		err = s.runSpilling(now, partition, call, cascades, results, attempt)
	default:
		err = s.runPinned(now, partition, call, results, attempt)
	}
	if notifies && err == nil {
		s.reportThresholds(now, call, results)
	}
	return err
}

// loadPinned sets the call's durable counters from changes. It leaves each counter's usage before
// the call in changes, from which readPinned computes what the call has charged.
func (s *shard) loadPinned(now Instant, call *Call, changes []DurableChange) {
	s.pinning = true
	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.isPinned() {
			continue
		}

		s.hasRoom = s.hasRoom || changes[i].HasRoom
		e := s.pin(now, c.ID(call.Subject), c.Group, changes[i].DurableCounter)
		if e == nil {
			changes[i].Used = 0
			continue
		}

		changes[i].Used = windowStateOf(e.state).used

		// markDirty skips a cell that is already dirty, so this keeps the counter out of the
		// changes that the table replicates. readPinned clears the flag.
		e.flags |= dirty
	}
}

// readPinned copies the call's durable counters to changes after the call has run. It also pins
// them again, because charging a counter unpins it.
func (s *shard) readPinned(call *Call, changes []DurableChange) {
	s.pinning = false
	s.hasRoom = false
	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.isPinned() {
			continue
		}

		var after DurableCounter
		if at := s.find(call.Subject, c); at >= 0 {
			e := s.cells.at(at)
			e.flags = e.flags&^dirty | pinned
			w := windowStateOf(e.state)
			after = DurableCounter{Used: w.used, End: w.end, Reports: w.reports}
		}
		changes[i] = DurableChange{DurableCounter: after, Units: after.Used - changes[i].Used}
	}

	if invariants.Enabled {
		s.checkPinned(call)
		s.checkInvariants()
	}
}

// correctPinned applies a Settle, a Refund or an Adjust, by adding the Units of changes to the
// durable counters. A full table does not stop it, because the units are spent already.
func (s *shard) correctPinned(now Instant, call *Call, results []Result, changes []DurableChange) {
	if call.Op == Refund {
		// A standby that has taken over may lack the charge, and would refund another call's units.
		lacksCharge := call.Conserve && call.ID != (CallID{}) && s.findID(now, call) == nil
		s.forgetID(now, call)
		if !lacksCharge {
			s.refund(now, call.withoutPinnedCosts(), results)
		}
	}

	// A new counter has no expiry until the peek below, so a rebuild between two charges would drop it.
	if !s.cells.hasRoom(len(call.Charges)) {
		s.rebuild(now, len(call.Charges))
	}

	for i, c := range call.Charges {
		if !c.isPinned() {
			continue
		}

		units := changes[i].Units
		switch {
		case units > 0:
			if s.find(call.Subject, &c) < 0 {
				s.budget.add(1)
			}
			c.Cost = units
			s.forceCharge(now, call, &c)
		case units < 0:
			c.Cost = -units
			s.relieveCooldown(call.Subject, &c, c.Cost)
			s.refundNewest(now, call.Subject, &c)
		}
	}
	s.relieveCascades(call, changes)

	s.peek(now, call, results)
	admitAll(results)
}

// runPinned decides a call that is not a Settle, a Refund or an Adjust. If attempt and the table's
// own records disagree about whether the call was charged before, attempt wins.
func (s *shard) runPinned(now Instant, partition uint, call *Call, results []Result, attempt Attempt) error {
	confirms := call.Op.Properties().Confirms

	// An owner of release 0.3 may have charged this reconciled call before it wrote its last
	// snapshot. It had no ledger, so only the table's batch record shows that.
	chargedBeforeUpgrade := confirms && call.Purpose == ForReconcile && s.isConfirmed(now, partition, call)
	if attempt == RepeatedAttempt || chargedBeforeUpgrade {
		return s.repeatPinned(now, partition, call, results)
	}

	// The table may remember an attempt that the ledger has since rolled back. Those records would
	// make this attempt pass without a charge.
	if attempt == FirstAttempt {
		s.forgetID(now, call)
		if confirms && s.holds != nil {
			delete(s.holds.ended, call.Hold)
		}
	}

	// Reconciled calls bypass shard.reconcile, because the ledger recognizes their repeats.
	switch {
	case call.Purpose == ForReconcile && call.Op == Confirm:
		return s.confirm(now, call, results)
	case call.Purpose == ForReconcile && call.Op == Occupy:
		return s.occupy(now, call, results)
	case call.ID != (CallID{}):
		return s.runWithID(now, partition, call, results)
	}
	return s.run(now, partition, call, results)
}

// repeatPinned decides a check whose durable limits an earlier attempt has charged.
func (s *shard) repeatPinned(now Instant, partition uint, call *Call, results []Result) error {
	record := newIDRecord(now, call)
	known := s.findID(now, call)
	if known != nil {
		record.delay = known.delay
		record.expires = known.expires
	}

	mustNotExceed := call.Conserve || call.Op.occupies()
	tableLostAttempt := known == nil && call.ID != (CallID{})
	switch {
	case call.Op == Peek || call.Purpose == ForReconcile:
		// Neither has a hold to end or units to take again.
	case mustNotExceed && tableLostAttempt:
		// A failover has lost the attempt's slots or conserved units, so they must be taken again.
		err := s.runWithID(now, partition, call.withoutPinnedCosts(), results)
		if err != nil || anyDenied(results) {
			return err
		}
	case call.Op.Properties().Confirms:
		// The earlier attempt was charged, so this attempt's hold is not needed.
		s.cancel(now, call, results)
	}

	if call.Op.occupies() {
		s.renewHeld(now, call)
	}
	s.answerRepeat(now, &record, call, results)
	return nil
}

// forgetID expires the record of the call's ID. Unlike revokeID, it does so even after a repeat.
func (s *shard) forgetID(now Instant, call *Call) {
	if known := s.findID(now, call); known != nil {
		known.expires = now.Mono
		s.changes.addID(known.key)
	}
}

// withoutPinnedCosts returns a copy of c whose durable limits neither charge nor deny.
func (c *Call) withoutPinnedCosts() *Call {
	rest := *c
	rest.Charges = slices.Clone(c.Charges)
	for i := range rest.Charges {
		if charge := &rest.Charges[i]; charge.isPinned() {
			soft := *charge.Limit
			soft.Soft = true
			*charge = Charge{Limit: &soft, Tag: charge.Tag, Origin: charge.Origin, Group: charge.Group}
		}
	}
	return &rest
}
