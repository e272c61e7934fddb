package limiter

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/ops"
	"github.com/murmurate/murmurate/internal/durable"
)

// A node's ledger stores and replicates the durable counters. The table of their owner has them too,
// so that it can decide a call's limits together. There they are pinned: no encoded state includes them.
//
// An ordinary call that changes such a counter unpins it, as happens when a limit stops being
// durable. If the limit becomes durable again, the higher of the two counts goes on.

// Pin sets a durable counter, unless ordinary calls have counted more. It may take the table beyond
// MaxKeys. It is for the node's ledger, and cannot be used outside this module.
func (t *Table) Pin(now Instant, id CounterID, c durable.Counter) {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pin(now.clamp(), id, c)
}

// Remove deletes a counter without reporting that as a change. It is for the node's ledger.
func (t *Table) Remove(id CounterID) {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropCounter(counterKey{slotKeyOf(id.Subject, id.Tag), id.Algorithm})
}

// pin implements Pin. It returns the counter's slot, or nil if it is unused.
func (s *shard) pin(now Instant, id CounterID, c durable.Counter) *slot {
	if c.End <= now.Wall {
		c = durable.Counter{}
	}
	key := slotKeyOf(id.Subject, id.Tag)
	at := s.slots.find(key, id.Algorithm)
	if at < 0 {
		if c.End == 0 {
			return nil
		}
		s.rebuildIfFull(now)
		s.budget.add(1)
		at = s.insert(key, id.Algorithm, OriginPolicy)
	}
	e := s.slots.at(at)
	countedHere := e.flags&pinned == 0 && e.state.b > now.Wall
	switch {
	case countedHere && e.state.a > c.Used:
		return e
	case countedHere && e.state.b == c.End && c.Reports == 0:
		c.Reports = e.state.c // release 0.3 has them only in its table
	case c.End == 0:
		s.remove(at)
		return nil
	}
	e.state = state{min(max(c.Used, 0), maxSpent), min(c.End, maxClock), c.Reports}
	e.expires = expiry(now.Mono, time.Duration(c.End-now.Wall))
	e.flags |= pinned
	return e
}

// isPinned reports whether the ledger has c's counter.
func (c *Charge) isPinned() bool {
	return c.Limit.Durable && c.Limit.Algorithm.Windowed() && !c.CooldownOnly
}

// DoPinned is like [Table.Do] for a call whose durable counters, ID and receipt the ledger keeps.
// changes has an element for each charge. A Settle changes only the durable limits.
// DoPinned cannot be used outside this module.
func (t *Table) DoPinned(now Instant, call *Call, results []Result, attempt durable.Attempt, changes []durable.Change) error {
	if err := call.validate(len(results)); err != nil {
		return err
	}
	now = now.clamp()
	err := t.doPinned(now, call, results, attempt, changes)
	if errors.Is(err, ErrFull) && t.reclaim(now) {
		err = t.doPinned(now, call, results, attempt, changes)
	}
	return err
}

func (t *Table) doPinned(now Instant, call *Call, results []Result, attempt durable.Attempt, changes []durable.Change) (err error) {
	partition := t.partitions.of(call.Subject.Lo)
	s := t.shard(partition)
	s.mu.Lock()
	defer s.mu.Unlock()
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
	switch chains := call.SpillChains(); {
	case call.Op == Adjust:
		err = s.adjust(now, call, results, changes)
	case ops.Of(call.Op).Corrects:
		s.adjustPinned(now, call, results, changes)
	case chains != nil && call.Purpose != ForReconcile: // the ledger divides what a share has admitted
		err = s.runSpilling(now, partition, call, chains, results, attempt)
	default:
		err = s.runPinned(now, partition, call, results, attempt)
	}
	if notifies && err == nil {
		s.reportThresholds(now, call, results)
	}
	return err
}

// loadPinned sets the call's durable counters from changes.
func (s *shard) loadPinned(now Instant, call *Call, changes []durable.Change) {
	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.isPinned() {
			continue
		}
		e := s.pin(now, c.ID(call.Subject), changes[i].Counter)
		if e == nil {
			changes[i].Used = 0
			continue
		}
		changes[i].Used = e.state.a
		e.flags |= dirty // so that the call does not list it for the replicas
	}
}

// readPinned follows loadPinned and the call. It sets changes from the durable counters, and pins those.
func (s *shard) readPinned(call *Call, changes []durable.Change) {
	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.isPinned() {
			continue
		}
		var after durable.Counter
		if at := s.find(call.Subject, c); at >= 0 {
			e := s.slots.at(at)
			e.flags = e.flags&^dirty | pinned
			after = durable.Counter{Used: e.state.a, End: e.state.b, Reports: e.state.c}
		}
		changes[i] = durable.Change{Counter: after, Units: after.Used - changes[i].Used}
		if call.Receipt != (ReceiptID{}) && call.Op != Settle {
			s.dropOpenCharge(c.counterOf(call.Subject), call.Receipt) // the ledger has it
		}
	}
}

// adjustPinned applies a Settle, a Refund or an Adjust. A full table does not stop it, because the units are spent already.
func (s *shard) adjustPinned(now Instant, call *Call, results []Result, changes []durable.Change) {
	if call.Op == Refund {
		// A standby that has taken over may lack the charge, and would refund another call's units.
		lacksCharge := call.Conserve && call.ID != (CallID{}) && s.findID(now, call) == nil
		s.forgetID(now, call)
		if !lacksCharge {
			s.refund(now, call.withoutPinnedCosts(), results)
		}
	}

	// A new counter has no expiry until the peek below, so a rebuild between two charges would drop it.
	if !s.slots.hasRoom(len(call.Charges)) {
		s.rebuild(now, len(call.Charges))
	}
	for i, c := range call.Charges {
		switch units := changes[i].Units; {
		case !c.isPinned():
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
	s.relieveChains(call, changes)
	s.peek(now, call, results)
	admitAll(results)
}

func (s *shard) rebuildIfFull(now Instant) {
	if !s.slots.hasRoom(1) {
		s.rebuild(now, 1)
	}
}

// runPinned decides any other call. The ledger's word on earlier attempts overrules the table's own records.
func (s *shard) runPinned(now Instant, partition uint, call *Call, results []Result, attempt durable.Attempt) error {
	confirms := ops.Of(call.Op).Confirms

	// The ledger cannot know what an owner of release 0.3 has charged for a share. That comes with the table.
	chargedBeforeUpgrade := confirms && call.Purpose == ForReconcile && s.isConfirmed(now, partition, call)
	if attempt == durable.Repeat || chargedBeforeUpgrade {
		return s.repeatPinned(now, partition, call, results)
	}
	if attempt == durable.First {
		s.forgetID(now, call)
		if confirms && s.holds != nil {
			delete(s.holds.ended, call.Hold)
		}
	}
	switch {
	case call.Purpose == ForReconcile && call.Op == Confirm:
		return s.confirm(now, call, results)
	case call.Purpose == ForReconcile && call.Op == Occupy:
		return s.occupy(now, call, results)
	case call.ID != (CallID{}):
		return s.runWithID(now, partition, math.MaxInt64, call, results, false)
	}
	return s.run(now, partition, math.MaxInt64, call, results, false)
}

// repeatPinned decides a check whose durable limits an earlier attempt has charged.
func (s *shard) repeatPinned(now Instant, partition uint, call *Call, results []Result) error {
	record := newIDRecord(now, call)
	known := s.findID(now, call)
	if known != nil {
		record.delay = known.delay
		record.expires = known.expires
	}
	strict := call.Conserve || call.Op.occupies()
	switch {
	case call.Op == Peek || call.Purpose == ForReconcile:
	case strict && known == nil && call.ID != (CallID{}):
		// A failover has lost the attempt's slots or conserved units, so they must be taken again.
		err := s.runWithID(now, partition, math.MaxInt64, call.withoutPinnedCosts(), results, false)
		if err != nil || slices.ContainsFunc(results, func(r Result) bool { return !r.Allowed }) {
			return err
		}
	case ops.Of(call.Op).Confirms:
		s.cancel(now, call, results)
	}
	if call.Op.occupies() {
		s.renewHeld(now, call)
	}
	s.answerRepeat(now, &record, call, results)
	return nil
}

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
			*charge = Charge{Limit: &soft, Tag: charge.Tag, Origin: charge.Origin}
		}
	}
	return &rest
}

// AppendPinned adds a durable counter to an encoded state, for a node of release 0.3. If that is
// empty, it starts an incremental one. AppendPinned cannot be used outside this module.
func AppendPinned(encoded []byte, now Instant, id CounterID, c durable.Counter) []byte {
	w := writer{now: now.Mono, buf: encoded}
	if len(encoded) == 0 {
		w.byte(stateVersion)
		w.byte(recordChanges)
	}
	e := slot{
		id: slotKeyOf(id.Subject, id.Tag), algorithm: id.Algorithm,
		state: state{c.Used, c.End, c.Reports}, expires: expiry(now.Mono, time.Duration(c.End-now.Wall)),
	}
	if e.unused() || c.End <= now.Wall {
		w.byte(recordGone)
		w.counter(e.counter())
		return w.buf
	}
	w.slot(&e, nil)
	if needsAnnex(e.algorithm, c.Reports) {
		w.annex(&annex{e.counter(), c.End >> annexShift, c.Reports})
	}
	return w.buf
}
