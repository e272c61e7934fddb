package limiter

import (
	"slices"
	"time"
)

// counterOf returns the key of the counter that c charges for subject.
func (c *Charge) counterOf(subject Subject) counterKey {
	return counterKey{cellKey: cellKeyOf(subject, c.Tag), algorithm: c.Limit.Algorithm}
}

// openChargeCount returns how many open charges c creates when it is charged. Concurrency
// limits create none.
func (c *Call) openChargeCount() (n int) {
	if c.Receipt == (ReceiptID{}) {
		return 0
	}
	for i := range c.Charges {
		if c.Charges[i].changesCounter() {
			n++
		}
	}
	return n
}

// recordOpenCharges records the charges just made under the call's receipt, so that a
// settlement can refund them. The caller must have made room.
func (s *shard) recordOpenCharges(now Instant, call *Call, results []Result) {
	if call.openChargeCount() == 0 {
		return
	}
	if s.receipts == nil {
		s.receipts = newReceiptStore()
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.changesCounter() {
			continue
		}

		if !s.keepsOpenCharge(c) {
			s.budget.release(1)
			continue
		}

		o := s.latestCharge(now, call.Subject, c)
		o.id = call.Receipt
		o.until = now.Mono + refundableFor(results[i].ResetAfter)
		s.addOpenCharge(now, c.counterOf(call.Subject), o)
	}
}

// keepsOpenCharge reports whether the table records c if its call has a receipt. The ledger keeps
// the open charges of pinned counters.
func (s *shard) keepsOpenCharge(c *Charge) bool {
	inLedger := s.pinning && c.isPinned()
	return c.changesCounter() && !inLedger
}

// countCharges adds open charges to the account of their counter, or else to that of its cooldown.
func (s *shard) countCharges(counter counterKey, open []openCharge) {
	if s.budget.groups == nil || len(open) == 0 {
		return
	}

	a := account{essential: true}
	if at := s.cells.find(counter.cellKey, counter.algorithm); at >= 0 {
		a = s.accountOf(s.cells.at(at))
	} else if at := s.cells.find(counter.cellKey, counter.algorithm|cooldownBit); at >= 0 {
		a = s.accountOf(s.cells.at(at))
	}

	for i := range open {
		open[i].account = a
	}
	s.count(a, len(open))
}

// uncountCharges subtracts open charges from their accounts.
func (s *shard) uncountCharges(open []openCharge) {
	for i := range open {
		s.count(open[i].account, -1)
	}
}

// appendCharge stores list, followed by o, as the open charges of a counter.
func (s *shard) appendCharge(counter counterKey, list []openCharge, o openCharge) {
	list = append(list, o)
	s.countCharges(counter, list[len(list)-1:])
	s.receipts.open[counter] = list
}

// latestCharge returns the cost and the position of c, which has just been charged.
func (s *shard) latestCharge(now Instant, subject Subject, c *Charge) openCharge {
	if c.Limit.Algorithm == SlidingLog {
		return openCharge{cost: c.Cost, position: logPosition{at: now.Mono}.state()}
	}
	e := s.cells.at(s.find(subject, c))
	position := s.load(e, &request{limit: c.Limit, late: true})
	return openCharge{cost: c.Cost, position: position, partial: position != e.state}
}

// addOpenCharge appends an open charge. It drops the oldest ones that have expired or exceed maxOpenCharges.
func (s *shard) addOpenCharge(now Instant, counter counterKey, o openCharge) {
	list := s.receipts.open[counter]
	for len(list) > 0 {
		oldest := &list[0]
		if oldest.until > now.Mono && len(list) < maxOpenCharges {
			break
		}
		recordEdit(s.changes, counter, chargeClosed(oldest.id))
		s.budget.release(1)
		s.count(oldest.account, -1)
		list = list[1:]
	}

	s.appendCharge(counter, list, o)
	recordEdit(s.changes, counter, chargeOpened(o))
}

// closeCharge removes the open charge at index i. The caller must release its entry.
func (s *shard) closeCharge(counter counterKey, i int) {
	list := s.receipts.open[counter]
	recordEdit(s.changes, counter, chargeClosed(list[i].id))
	s.count(list[i].account, -1)

	// Close the gap by moving the shorter side. Old charges are usually settled first, so that is
	// usually the front.
	if i < len(list)/2 {
		copy(list[1:], list[:i])
		s.receipts.set(counter, list[1:])
	} else {
		s.receipts.set(counter, slices.Delete(list, i, i+1))
	}
}

// dropOpenCharge removes the open charge of a receipt, if the counter has one.
func (s *shard) dropOpenCharge(counter counterKey, id ReceiptID) {
	if at := s.receipts.indexOf(counter, id); at >= 0 {
		s.closeCharge(counter, at)
		s.budget.release(1)
	}
}

// drainCharges sets the remaining debt of a bucket's open charges to zero, so that settling them
// refunds nothing.
func (s *shard) drainCharges(counter counterKey) {
	if s.receipts == nil {
		return
	}
	open := s.receipts.open[counter]
	for i := range open {
		drained := bucket{last: bucketOf(open[i].position).last}
		open[i].position = drained.state()
	}
	if len(open) > 0 {
		recordEdit(s.changes, counter, chargesDrained{})
	}
}

// refundableFor returns how long, in ns, a charge stays refundable if its counter resets in
// rest. That is at most ReceiptLife, plus the same margin as in [expiry].
func refundableFor(rest time.Duration) int64 {
	rest = min(rest, ReceiptLife)
	return int64(rest + rest>>clockDriftShift + time.Second)
}

// settle charges or refunds the difference between the call's costs and call.Charged,
// unless the receipt is already settled.
func (s *shard) settle(now Instant, call *Call, results []Result) error {
	s.peek(now, call, results) // trims the logs, as makeRoom requires
	if s.isSettled(call) {
		admitAll(results)
		for i := range results {
			results[i].Repeated = true
		}
		return nil
	}

	if s.receipts == nil {
		s.receipts = newReceiptStore()
	}
	open := s.openChargeIndexes(call)
	if err := s.makeRoomToSettle(now, call, &open); err != nil {
		return err
	}

	// The receipt is recorded only now, so that a settlement that got ErrFull can be tried again.
	s.addSettled(settledCharge{
		id:     call.Receipt.forSubject(call.Subject),
		lo:     call.Subject.Lo,
		ends:   now.Mono + settledRetention,
		inline: call.origin() == OriginInline,
	})

	for i := range call.Charges {
		difference := call.Charges[i]
		difference.Cost -= call.Charged
		counter := difference.counterOf(call.Subject)
		at := open[i]
		isOpen := at >= 0

		switch {
		case difference.Cost > 0:
			difference.Cost = s.cappedCost(now, call.Subject, &difference)
			s.forceCharge(now, call, &difference)
		case difference.Cost < 0 && isOpen:
			// Only the open charge tells which units still count. Without it, a refund could
			// remove the units of other calls.
			overestimate := -difference.Cost
			if estimate := &s.receipts.open[counter][at]; estimate.until > now.Mono {
				s.relieveCooldown(call.Subject, &difference, min(overestimate, estimate.cost))
			}
			s.refundOpenCharge(now, call.Subject, &difference, at, overestimate)
		}

		if isOpen {
			s.closeCharge(counter, at) // makeRoomToSettle has released its entry
		}
	}

	s.peek(now, call, results)
	admitAll(results)
	return nil
}

// openChargeIndexes returns, for each charge of call, the index of the receipt among that
// counter's open charges, or -1.
func (s *shard) openChargeIndexes(call *Call) (at [MaxCharges]int) {
	for i := range call.Charges {
		at[i] = s.receipts.indexOf(call.Charges[i].counterOf(call.Subject), call.Receipt)
	}
	return at
}

// makeRoomToSettle releases the entries of the receipt's open charges, and reserves those for
// any additional charge.
func (s *shard) makeRoomToSettle(now Instant, call *Call, open *[MaxCharges]int) error {
	released := 0
	costsMore := false
	for i := range call.Charges {
		costsMore = costsMore || call.Charges[i].Cost > call.Charged
		if open[i] >= 0 {
			released++
		}
	}
	if costsMore {
		return s.makeRoom(now, call, released)
	}

	s.budget.release(released)
	return nil
}

// admitAll marks every result as allowed without delay.
func admitAll(results []Result) {
	for i := range results {
		results[i].admit(0)
	}
}

// dropOpenCharges removes all open charges of a counter.
func (s *shard) dropOpenCharges(counter counterKey) {
	if s.receipts == nil {
		return
	}
	s.budget.release(len(s.receipts.open[counter]))
	s.uncountCharges(s.receipts.open[counter])
	delete(s.receipts.open, counter)
}

// sweepReceipts removes expired receipts and frees an empty store. It returns the number of
// entries released.
func (s *shard) sweepReceipts(now Instant) (freed int) {
	if s.receipts == nil {
		return 0
	}
	freed = s.receipts.sweep(now.Mono, func(a account) { s.count(a, -1) })
	s.budget.release(freed)
	s.dropGenerations(func(g *generation) bool { return g.ends <= now.Mono })
	if s.receipts.empty() {
		s.receipts = nil
	}
	return freed
}
