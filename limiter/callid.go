package limiter

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/ops"
)

// CallID identifies a call and its repeats on one subject. The caller makes it with a keyed
// hash or at random. The zero value is no ID.
//
// A table remembers the ID of an admitted Take, Acquire, Confirm or Occupy for ten minutes,
// also across [Table.Deposit] and [Table.Update]. A later Peek, Hold or one of those calls with
// that ID is admitted whatever the limits say, charges nothing, and has [Result.Repeated] set.
// An Acquire that is repeated renews the slots that its lease still has, and takes no others.
//
// A Take, Hold or Acquire is denied with Repeated set if its costs differ from those of the
// first call, or if it asks for a lease or a receipt and the first call did not.
//
// A Refund with an ID also makes the table forget it. If the ID has been repeated, the charge
// belongs to the repeat, and the Refund changes nothing.
//
// IDs do not count toward MaxKeys. A table has room for an eighth as many, but at least 16,384
// and at most 1,048,576. Beyond that it forgets the oldest, and denies no call.
type CallID struct{ Hi, Lo uint64 }

// First returns the receipt of the call that r repeats, or id if r is no repeat. The receipts
// of calls with one CallID may differ only in Lo, by less than 2^31.
func (id ReceiptID) First(r *Result) ReceiptID {
	if r.Repeated && id != (ReceiptID{}) {
		id.Lo += uint64(r.ReceiptOffset)
	}
	return id
}

// runWithID decides a call that has an ID, charging only its first admitted attempt.
func (s *shard) runWithID(now Instant, partition uint, until int64, call *Call, results []Result, useSketch bool) error {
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
		if call.Op != Hold {
			return s.runFirstAttempt(now, partition, until, call, results, useSketch)
		}
	default:
	}
	return s.run(now, partition, until, call, results, useSketch)
}

// runFirstAttempt decides a call whose ID is not known, and records the ID if the call is charged.
func (s *shard) runFirstAttempt(now Instant, partition uint, until int64, call *Call, results []Result, useSketch bool) error {
	record := newIDRecord(now, call)
	if call.Op == Acquire && s.leaseSlotCount(now, call) > 0 { // the lease has outlived the record
		s.runRepeat(now, partition, s.putID(record), call, results)
		return nil
	}
	confirms := call.Op.OfHold()
	if confirms && s.isConfirmed(now, partition, call) {
		return s.run(now, partition, until, call, results, useSketch)
	}
	if confirms { // a confirmation reports no Delay, so read it first
		s.peek(now, call, results)
		record.recordDelay(results)
	}
	if err := s.run(now, partition, until, call, results, useSketch); err != nil {
		return err
	}
	if (confirms && !call.Recheck) || !slices.ContainsFunc(results, func(r Result) bool { return !r.Allowed }) {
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
	return s.holds != nil && s.holds.hasEnded(call.Hold)
}

// runRepeat decides a call whose ID is known.
func (s *shard) runRepeat(now Instant, partition uint, known *idRecord, call *Call, results []Result) {
	switch confirms := ops.Of(call.Op).Confirms; {
	case !confirms && !known.matches(call):
		s.peek(now, call, results)
		for i := range results {
			r := &results[i]
			r.admit(0)
			r.Allowed = false
			r.Repeated = true
			r.RetryAfter = Never
		}
		return
	case confirms && s.isConfirmed(now, partition, call): // a duplicate message does not count as a retry
		s.answerRepeat(now, known, call, results)
		return
	case confirms && call.Purpose == ForReconcile:
		batch, _ := s.batchRecordOf(now, partition, call)
		s.mergeBatch(partition, batch)
	case confirms:
		s.cancel(now, call, results)
	}
	if call.Op.occupies() {
		s.renewHeld(now, call)
	}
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
	for i := range results {
		r := &results[i]
		r.admit(0)
		r.Repeated = true
		if call.Charges[i].Limit.Algorithm == LeakyBucket {
			r.Delay = max(time.Duration(known.delay)*time.Millisecond-age, 0)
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
	if known.flags&idRepeated != 0 {
		return false
	}
	known.expires = now.Mono
	s.changes.addID(known.key)
	return true
}

// holdsAgainst returns the open holds that call must leave room for. Those of other attempts
// with its ID are left out, because only one attempt is charged.
func (s *shard) holdsAgainst(call *Call, now Instant) []hold {
	open := s.holdsOn(call.Subject, now)
	if len(open) == 0 || call.ID == (CallID{}) {
		return open
	}
	return slices.DeleteFunc(slices.Clone(open), func(h hold) bool { return h.call == call.ID && h.id != call.Hold })
}

// newIDRecord returns the record to keep for a call admitted at now.
func newIDRecord(now Instant, call *Call) idRecord {
	r := idRecord{key: call.idKey(), expires: now.Mono + idRetention, costs: call.costDigest(), receipt: uint32(call.Receipt.Lo)}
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
		ms := (min(results[i].Delay, math.MaxUint32*time.Millisecond) + time.Millisecond - 1) / time.Millisecond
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
func (c *Call) idKey() slotKey {
	return slotKey{lo: c.Subject.Lo, hi: mix64(mix64(c.ID.Hi^c.Subject.Hi) ^ c.ID.Lo)}
}

// costDigest returns a hash of the call's costs. If all limits have one cost it depends on
// that alone, so that a limit which is added between two attempts makes no difference.
func (c *Call) costDigest() uint32 {
	var first, all uint64
	seen := false
	uniform := true
	for i := range c.Charges {
		if charge := &c.Charges[i]; charge.Limit.Algorithm != Concurrency {
			all = mix64(all ^ uint64(charge.Cost))
			if !seen {
				first = all
				seen = true
			}
			uniform = uniform && mix64(uint64(charge.Cost)) == first
		}
	}
	if uniform {
		all = first
	}
	return uint32(all >> 32)
}

// mix64 is a bijection that spreads every bit over the whole word.
func mix64(x uint64) uint64 {
	x = pointOf(x + 1)
	return pointOf(x ^ x>>32)
}
