package limiter

import "slices"

// A tentative charge is an ordinary one that its request may still take back; see [Call.Tentative].
// The shard remembers it for its Lapse, for two purposes: to take back exactly its units, and to tell
// whether a denial depends on them. These records are neither replicated nor handed off.

// TentativeID identifies the tentative charges of one request. Hi identifies the router, and Lo counts
// its requests from 1.
type TentativeID struct{ Hi, Lo uint64 }

// takeTentatively runs a tentative Take or Acquire. If it cannot charge the call, it marks all
// results as Contended, and the router decides the request with holds instead.
func (s *shard) takeTentatively(now Instant, call *Call, results []Result) {
	if s.tentative == nil {
		s.tentative = &tentativeStore{closedUntil: minClock}
	}
	store := s.tentative
	store.dropFinal(now)

	lends := call.Loan.isSet() && call.Lendable()
	if lends {
		s.returnLoan(now, call)
	}

	admitted := s.peek(now, call, results)
	accepted := admitted && now.Mono >= store.closedUntil && len(store.charges) < maxTentative

	// Close to a limit, units that are later taken back could make the limit deny other calls.
	for i := range call.Charges {
		c := &call.Charges[i]
		accepted = accepted && HasTentativeRoom(results[i].Remaining, c.Limit.Capacity(), c.unitsToHold())
	}

	if accepted {
		err := s.charge(now, call, results)
		accepted = err == nil
	}
	if !accepted {
		for i := range results {
			results[i] = Result{Contended: true}
		}
		return
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		var o openCharge
		switch {
		case c.changesCounter():
			o = s.latestCharge(now, call.Subject, c)
		case c.occupies() && call.Op == Acquire:
			s.occupyOne(now, call, c, &results[i])
			o.cost = 1
		default:
			continue
		}

		o.id = ReceiptID(call.TentativeID)
		o.until = now.Mono + int64(min(call.Lapse, MaxLapse))
		store.charges = append(store.charges, tentativeCharge{counter: c.counterOf(call.Subject), openCharge: o})
	}

	if lends {
		s.lend(now, call, results)
	}
}

// sweepTentative forgets final charges, and frees a store that is empty and not closed.
func (s *shard) sweepTentative(now Instant) {
	if s.tentative == nil {
		return
	}
	s.tentative.dropFinal(now)
	if len(s.tentative.charges) == 0 && now.Mono >= s.tentative.closedUntil {
		s.tentative = nil
	}
}

// takeBack runs a tentative Refund.
func (s *shard) takeBack(now Instant, call *Call, results []Result) {
	s.peek(now, call, results) // trims the logs
	for i := range call.Charges {
		s.takeBackOne(now, call, &call.Charges[i])
	}
	s.releaseLease(now, call, results)
	admitAll(results)
}

// takeBackOne undoes the tentative charge of one counter.
func (s *shard) takeBackOne(now Instant, call *Call, c *Charge) {
	counter := c.counterOf(call.Subject)
	records := s.tentative.all()
	recordAt := slices.IndexFunc(records, func(t tentativeCharge) bool {
		return t.id == ReceiptID(call.TentativeID) && t.counter == counter
	})
	receiptAt := s.receipts.indexOf(counter, call.Receipt)

	switch {
	case c.Limit.Algorithm == Concurrency:
		// takeBack frees the slot by releasing the concurrency lease.
	case receiptAt >= 0:
		// The open charge of the receipt locates the units too, and nobody will settle it now.
		s.refundOpenCharge(now, call.Subject, c, receiptAt, maxSpent)
		s.dropOpenCharge(counter, call.Receipt)
	case recordAt >= 0:
		if c.Limit.Algorithm == SlidingLog {
			s.changes.addList(counter) // a replica has no open charge by which to find the entry
		}
		refund := s.refundCharge(now, call.Subject, c, &records[recordAt].openCharge, maxSpent)

		// In a bucket, every later charge is now that much closer to draining.
		if !refund.isZero() {
			for i := recordAt + 1; i < len(records); i++ {
				if records[i].counter == counter {
					refund.subtractFrom(&records[i].position)
				}
			}
		}
	case c.Cost > 0:
		// The refund is late, or the charge was made by the previous owner.
		s.relieveCooldown(call.Subject, c, c.Cost)
		s.refundNewest(now, call.Subject, c)
	}

	// The record stays, so that a second Refund does not remove the newest units instead.
	if recordAt >= 0 {
		records[recordAt].cost = 0
	}
}

// MayYetFit reports whether a denied call lacks only units that other requests hold or have charged
// tentatively. It also stops new tentative charges for a moment, so that the call does not wait for ever.
// It is for the node's own use.
func (t *Table) MayYetFit(now Instant, call *Call, results []Result) bool {
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	mayFit := false
	for i := range results {
		r := &results[i]
		if r.Allowed {
			continue
		}
		if !r.Contended {
			return false // this limit denies the call whatever becomes of the other requests
		}

		counter := call.Charges[i].counterOf(call.Subject)
		switch {
		case s.tentative.units(now, counter) > 0:
			s.tentative.closedUntil = now.Mono + closedFor
			mayFit = true
		case !call.Immediate:
			// Waiting for a loan is useless, because its borrower is spending the tokens. Without
			// a loan, the cause is a hold that will soon end, or it has gone since the denial.
			open := s.holdsOn(call.Subject, now)
			hasLoan := slices.ContainsFunc(open, func(h hold) bool { return h.isLoan() })
			mayFit = mayFit || !hasLoan
		}
	}
	return mayFit
}
