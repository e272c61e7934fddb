package limiter

import (
	"math"
	"slices"
	"time"
)

// CallID identifies a call and its repeats on one subject. The caller makes it with a keyed
// hash or at random. The zero value is no ID.
//
// A table remembers the ID of an admitted Take, Acquire, Confirm or Occupy for ten minutes,
// also across [Table.Deposit] and [Table.Update]. A later Peek, Hold or one of those calls with
// that ID is admitted whatever the limits say, charges nothing, and has [Result.Repeated] set.
// An Acquire that is repeated renews the slots that its concurrency lease still has, and takes no others.
//
// A Take, Hold or Acquire is denied with Repeated set if its costs differ from those of the
// first call, or if it asks for a lease or a receipt and the first call did not.
//
// A Refund with an ID also makes the table forget it. If the ID has been repeated, the charge
// belongs to the repeat, and the Refund changes nothing.
//
// IDs do not count toward MaxKeys. A table has room for MaxKeys/8 IDs, but at least 16,384 and at
// most 1,048,576. When that room is used up, it forgets the oldest IDs instead of denying calls.
type CallID struct{ Hi, Lo uint64 }

// First returns the receipt of a call's first attempt, given the receipt id and a result r of the
// latest attempt. It returns id unless r is Repeated. The receipts of calls with one CallID may
// differ only in Lo, by less than 2^31.
func (id ReceiptID) First(r *Result) ReceiptID {
	if r.Repeated && id != (ReceiptID{}) {
		id.Lo += uint64(r.ReceiptOffset)
	}
	return id
}

// runWithID decides a call that has an ID, charging only its first admitted attempt.
func (s *shard) runWithID(now Instant, partition uint, call *Call, results []Result) error {
	known := s.findID(now, call)
	switch call.Op {
	case Peek:
		if known != nil && known.matches(call) {
			s.answerRepeat(now, known, call, results)
			return nil
		}
	case Take, Hold, Acquire, Confirm, Occupy:
		if known != nil {
			s.runRepeat(now, partition, known, call, results)
			return nil
		}

		// A hold may still be canceled, so only its confirmation records the ID.
		if call.Op != Hold {
			return s.runFirstAttempt(now, partition, call, results)
		}
	default:
	}
	return s.run(now, partition, call, results)
}

// runFirstAttempt decides a call whose ID is not known, and records the ID if the call is charged.
func (s *shard) runFirstAttempt(now Instant, partition uint, call *Call, results []Result) error {
	record := newIDRecord(now, call)

	// A concurrency lease can outlive the record of its ID. Its slots prove that this is a repeat.
	if call.Op == Acquire && s.leaseSlotCount(now, call) > 0 {
		known := s.putID(record)
		s.runRepeat(now, partition, known, call, results)
		return nil
	}

	confirms := call.Op.OfHold()
	if confirms {
		// A duplicate, or the confirmation of a canceled hold, charges nothing. Recording its ID
		// would let the next attempt pass for free.
		if s.isConfirmed(now, partition, call) {
			return s.run(now, partition, call, results)
		}

		// A confirmation reports no Delay, but a repeat must, so read it before the charge.
		s.peek(now, call, results)
		record.recordDelay(results)
	}

	if err := s.run(now, partition, call, results); err != nil {
		return err
	}

	// Without Recheck, an Occupy charges its rate limits even if a concurrency limit denies it.
	alwaysCharged := confirms && !call.Recheck
	if alwaysCharged || !anyDenied(results) {
		record.recordDelay(results)
		s.putID(record)
	}
	return nil
}

// isConfirmed reports whether a Confirm or Occupy has arrived before, or its hold was canceled.
func (s *shard) isConfirmed(now Instant, partition uint, call *Call) bool {
	if call.Purpose == ForReconcile {
		_, again := s.batchRecordOf(now, partition, call)
		return again
	}
	return s.holdHasEnded(call.Hold)
}

// runRepeat decides a call whose ID is known.
func (s *shard) runRepeat(now Instant, partition uint, known *idRecord, call *Call, results []Result) {
	confirms := call.Op.Properties().Confirms
	switch {
	case !confirms && !known.matches(call):
		// The ID has been reused for a different request, which the first charge does not cover.
		s.peek(now, call, results)
		for i := range results {
			r := &results[i]
			r.admit(0) // clears any other reason for a denial
			r.Allowed = false
			r.Repeated = true
			r.RetryAfter = Never
		}
		return
	case confirms && s.isConfirmed(now, partition, call):
		// The same message has arrived twice. The client has not retried, so the record is not
		// marked as repeated, and a Refund can still undo the charge.
		s.answerRepeat(now, known, call, results)
		return
	case confirms && call.Purpose == ForReconcile:
		// A share has admitted a request that this table has charged too. Mark the call as done in
		// its batch, whose record lasts much longer than that of the ID.
		batch, _ := s.batchRecordOf(now, partition, call)
		s.mergeBatch(partition, batch)
	case confirms:
		// Another attempt was charged while this one held its units.
		s.cancel(now, call, results)
	}

	if call.Op.occupies() {
		s.renewHeld(now, call)
	}

	// This admission relies on the first attempt's charge, so revokeID must refuse to undo that.
	if known.flags&idRepeated == 0 {
		known.flags |= idRepeated
		s.changes.addID(known.key)
	}
	s.answerRepeat(now, known, call, results)
}

// renewHeld restarts the TTL of the slots that the call's lease has. It takes no others: a
// delayed first attempt can arrive after the lease was released, and nobody would free them.
func (s *shard) renewHeld(now Instant, call *Call) {
	for i := range call.Charges {
		if c := &call.Charges[i]; c.occupies() {
			holders := s.holdersOf(now, call.Subject, c)
			if at := holderIndex(holders, call.Lease); at >= 0 {
				s.renewHolder(now, call, c, holders, at)
			}
		}
	}
}

// answerRepeat admits a repeated call without charging it. The results describe the current
// counters and what remains of the first call's delay.
func (s *shard) answerRepeat(now Instant, known *idRecord, call *Call, results []Result) {
	s.peek(now, call, results)

	age := time.Duration(idRetention - (known.expires - now.Mono))
	firstDelay := time.Duration(known.delay) * time.Millisecond
	for i := range results {
		r := &results[i]
		r.admit(0)
		r.Repeated = true
		if call.Charges[i].Limit.Algorithm.Properties().Queues {
			r.Delay = max(firstDelay-age, 0)
		}
		if known.flags&idReceipt != 0 && call.Receipt != (ReceiptID{}) {
			r.ReceiptOffset = int32(known.receipt - uint32(call.Receipt.Lo))
		}
	}
}

// revokeID forgets the ID of a Refund, and reports whether its charge may be undone.
func (s *shard) revokeID(now Instant, call *Call) bool {
	known := s.findID(now, call)
	if known == nil {
		return true
	}

	// The first answer was lost, but the client has since been admitted on the same charge.
	if known.flags&idRepeated != 0 {
		return false
	}

	known.expires = now.Mono
	s.changes.addID(known.key)
	return true
}

// holdsAgainst returns the open holds that call must leave room for. Those of other attempts
// with its ID are left out, because only one attempt is charged. So is the hold of a conserved
// call that is being checked again; see [shard.holdHasLostRoom].
func (s *shard) holdsAgainst(call *Call, now Instant) []hold {
	open := s.holdsOn(call.Subject, now)
	if len(open) == 0 {
		return nil
	}

	hasID := call.ID != CallID{}
	rechecksHold := call.Conserve && (call.Op == Peek || call.Op.Properties().Confirms)
	if !hasID && !rechecksHold {
		return open
	}

	return slices.DeleteFunc(slices.Clone(open), func(h hold) bool {
		if h.id == call.Hold {
			return rechecksHold
		}
		return hasID && h.call == call.ID
	})
}

// newIDRecord returns the record to keep for a call admitted at now.
func newIDRecord(now Instant, call *Call) idRecord {
	r := idRecord{
		key:     call.idKey(),
		expires: now.Mono + idRetention,
		costs:   call.costDigest(),
		receipt: uint32(call.Receipt.Lo),
	}
	if call.Receipt != (ReceiptID{}) {
		r.flags |= idReceipt
	}
	if call.Op.occupies() {
		r.flags |= idLease
	}
	return r
}

// recordDelay raises r.delay to the longest Delay in results, rounded up to milliseconds.
func (r *idRecord) recordDelay(results []Result) {
	for i := range results {
		delay := min(results[i].Delay, math.MaxUint32*time.Millisecond)
		ms := (delay + time.Millisecond - 1) / time.Millisecond
		r.delay = max(r.delay, uint32(ms))
	}
}

// matches reports whether call is a valid repeat of r: it has the same costs, and asks for
// no lease or receipt that the first call lacked.
func (r *idRecord) matches(call *Call) bool {
	asked := newIDRecord(Instant{}, call)
	return asked.costs == r.costs && asked.flags&^r.flags == 0
}

// idKey returns the key of c's ID in an idStore.
func (c *Call) idKey() cellKey {
	return cellKey{lo: c.Subject.Lo, hi: mix64(mix64(c.ID.Hi^c.Subject.Hi) ^ c.ID.Lo)}
}

// costDigest returns a hash of the call's costs. If all limits have the same cost, the hash depends
// only on that cost. A repeat then still matches if a limit was added between the two attempts.
func (c *Call) costDigest() uint32 {
	var hashOfFirst, hashOfAll uint64
	isFirst := true
	allEqual := true
	for i := range c.Charges {
		charge := &c.Charges[i]
		if charge.Limit.Algorithm == Concurrency {
			continue
		}

		hashOfAll = mix64(hashOfAll ^ uint64(charge.Cost))
		if isFirst {
			hashOfFirst = hashOfAll
			isFirst = false
		}
		allEqual = allEqual && mix64(uint64(charge.Cost)) == hashOfFirst
	}

	if allEqual {
		return uint32(hashOfFirst >> 32)
	}
	return uint32(hashOfAll >> 32)
}

// mix64 is a bijection that spreads every bit over the whole word.
func mix64(x uint64) uint64 {
	x = pointOf(x + 1)
	return pointOf(x ^ x>>32)
}
