package limiter

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/headroom"
)

// A tentative charge is an ordinary one that its request may still take back; see [Call.Tentative].
// The shard remembers it for its Lapse, for two purposes: to take back exactly its units, and to tell
// whether a denial depends on them. These records are neither replicated nor handed off.

// maxTentative bounds the records of a shard. Beyond it, requests use holds.
const maxTentative = 1 << 15

// closedFor is longer than the pauses of a call that waits for tentative charges to become final.
const closedFor = int64(50 * time.Millisecond)

// tentativeCharge is a tentative call's charge of one counter. Its id is the call's Hold, and its cost
// is 0 once it is taken back.
type tentativeCharge struct {
	counter counterKey
	openCharge
}

// tentativeStore has a shard's recent tentative charges.
type tentativeStore struct {
	charges []tentativeCharge // oldest first
	// closedUntil is the Instant.Mono before which no more are accepted, because a call waits for these.
	closedUntil int64
}

// takeTentatively runs a tentative Take or Acquire.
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

	s.rebuildIfNeeded(now, call)
	accepts := s.peek(now, call, results) && now.Mono >= store.closedUntil && len(store.charges) < maxTentative
	for i := range call.Charges {
		c := &call.Charges[i]
		accepts = accepts && headroom.Enough(results[i].Remaining, c.Limit.Capacity(), c.unitsToHold())
	}
	if !accepts || s.charge(now, call, results) != nil {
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
		o.id = ReceiptID(call.Hold)
		o.until = now.Mono + int64(min(call.Lapse, MaxLapse))
		store.charges = append(store.charges, tentativeCharge{c.counterOf(call.Subject), o})
	}
	if lends {
		s.lend(now, call, results)
	}
}

// dropFinal forgets the oldest charges, as far as they are final.
func (b *tentativeStore) dropFinal(now Instant) {
	final := 0
	for final < len(b.charges) && b.charges[final].until <= now.Mono {
		final++
	}
	if final >= len(b.charges)/4 {
		b.charges = slices.Delete(b.charges, 0, final) // which keeps the memory
	} else {
		b.charges = b.charges[final:]
	}
}

// dropUpTo forgets the charges that their router has declared final.
func (b *tentativeStore) dropUpTo(final HoldID) {
	b.charges = slices.DeleteFunc(b.charges, func(t tentativeCharge) bool { return t.id.Hi == final.Hi && t.id.Lo <= final.Lo })
}

func (s *shard) sweepTentative(now Instant) {
	if s.tentative == nil {
		return
	}
	s.tentative.dropFinal(now)
	if len(s.tentative.charges) == 0 && now.Mono >= s.tentative.closedUntil {
		s.tentative = nil
	}
}

// tentativeCharges returns the shard's records, some of which may be final.
func (s *shard) tentativeCharges() []tentativeCharge {
	if s.tentative == nil {
		return nil
	}
	return s.tentative.charges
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

func (s *shard) takeBackOne(now Instant, call *Call, c *Charge) {
	counter := c.counterOf(call.Subject)
	records := s.tentativeCharges()
	record := slices.IndexFunc(records, func(t tentativeCharge) bool { return t.id == ReceiptID(call.Hold) && t.counter == counter })
	open := s.receipts.indexOf(counter, call.Receipt)
	switch {
	case c.Limit.Algorithm == Concurrency: // releaseLease frees the slot
	case open >= 0:
		s.refundOpenCharge(now, call.Subject, c, open, maxSpent)
		s.dropOpenCharge(counter, call.Receipt)
	case record >= 0:
		if c.Limit.Algorithm == SlidingLog {
			s.changes.addList(counter) // a replica has no open charge by which to find the entry
		}
		refund := s.refundCharge(now, call.Subject, c, &records[record].openCharge, maxSpent)
		for i := record + 1; i < len(records) && !refund.isZero(); i++ {
			if records[i].counter == counter {
				refund.subtractFrom(&records[i].position)
			}
		}
	case c.Cost > 0:
		// The refund is late, or the charge was made by the previous owner.
		s.relieveCooldown(call.Subject, c, c.Cost)
		s.refundNewest(now, call.Subject, c)
	}
	if record >= 0 {
		records[record].cost = 0
	}
}

// resetTentative leaves the tentative charges of a counter nothing to take back.
func (s *shard) resetTentative(counter counterKey) {
	records := s.tentativeCharges()
	for i := range records {
		if records[i].counter == counter {
			records[i].cost = 0
		}
	}
}

// tentativeUnits returns the units of a counter that may still be taken back.
func (s *shard) tentativeUnits(now Instant, counter counterKey) (units int64) {
	records := s.tentativeCharges()
	for i := range records {
		if t := &records[i]; t.counter == counter && t.until > now.Mono {
			units += t.cost
		}
	}
	return units
}

// noteTentative marks a denial as Contended if c might fit without the tentative and the held units.
func (s *shard) noteTentative(now Instant, subject Subject, c *Charge, held int64, r *Result) {
	s.tentative.dropFinal(now)
	units := s.tentativeUnits(now, c.counterOf(subject))
	if units > 0 && r.RetryAfter != Never && r.Remaining+units+held >= c.unitsToHold() {
		r.Contended = true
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
		switch r := &results[i]; {
		case r.Allowed:
		case !r.Contended:
			return false
		case s.tentativeUnits(now, call.Charges[i].counterOf(call.Subject)) > 0:
			s.tentative.closedUntil = now.Mono + closedFor
			mayFit = true
		case !call.Immediate:
			// A loan is no reason to wait, because its borrower is spending it. Any other cause is a hold,
			// or has ended since the denial.
			lends := slices.ContainsFunc(s.holdsOn(call.Subject, now), func(h hold) bool { return h.isLoan() })
			mayFit = mayFit || !lends
		}
	}
	return mayFit
}
