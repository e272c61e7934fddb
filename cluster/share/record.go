package share

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// record adds what call has charged to the share. withSlots says that the owner is to take
// over the call's slots; see recordSlots.
func (l *pendingUsage) record(call *limiter.Call, results []limiter.Result, withSlots bool) {
	switch {
	case call.Op == limiter.Reset:
		l.edit(call.Subject, func(a *account, _ limiter.Instant) { *a = account{} })
	case call.Op == limiter.Pause:
		l.edit(call.Subject, func(a *account, now limiter.Instant) { l.pauseLocked(a, call, now) })
	case call.Op == limiter.Settle || cluster.Charged(call, results):
		l.edit(call.Subject, func(a *account, now limiter.Instant) { l.chargeLocked(a, call, now, withSlots) })
	}
}

// chargeLocked adds the units of an admitted call or a settlement to a.
func (l *pendingUsage) chargeLocked(a *account, call *limiter.Call, now limiter.Instant, withSlots bool) {
	a.group = groupOf(call)
	e := entry{op: limiter.Confirm, id: call.ID, receipt: call.Receipt}
	if call.Op == limiter.Settle {
		e.op = limiter.Settle
		e.charged = call.Charged
	}
	if acquiresWithID(call) {
		e.op = limiter.Occupy
		e.lease = call.Lease
		e.ttl = call.TTL
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		b := l.amountOfLocked(c, c.Cost-e.charged, now.Wall)
		switch {
		case c.Limit.Algorithm == limiter.Concurrency:
			// Slots go into this entry only if the call has an ID. recordSlots handles the others.
			if !withSlots || e.op != limiter.Occupy {
				continue
			}
			b.ends = now.Wall + int64(call.TTL)
		case b.units > 0:
			life := lifeOf(c.Limit, b.units, now, a.backlog(&b))
			b.ends = now.Wall + int64(life)
		case e.op == limiter.Settle:
			// The actual cost is at most the estimate. The owner can refund for as long as it has the receipt.
			b.ends = now.Wall + int64(limiter.ReceiptLife)
		default:
			continue
		}
		e.amounts = append(e.amounts, b)
	}

	a.conserve = a.conserve || call.Conserve
	switch {
	case len(e.amounts) == 0:
	case e.op == limiter.Settle:
		a.settle(e)
	case e.id != limiter.CallID{} || e.receipt != limiter.ReceiptID{}:
		// A retry or a settlement may reach the owner later, and must find this very charge.
		a.entries = append(a.entries, e)
	default:
		for _, b := range e.amounts {
			a.add(b)
		}
	}
}

// pauseLocked adds a pause to a, or lengthens the one that it has.
func (l *pendingUsage) pauseLocked(a *account, call *limiter.Call, now limiter.Instant) {
	b := l.amountOfLocked(&call.Charges[0], 0, now.Wall)
	a.group = groupOf(call)
	b.ends = now.Wall + int64(call.TTL)
	e := entry{op: limiter.Pause, amounts: []amount{b}}

	i := slices.IndexFunc(a.entries, func(e entry) bool { return e.op == limiter.Pause })
	if i < 0 {
		a.entries = append(a.entries, e)
	} else if a.entries[i].amounts[0].ends < b.ends {
		a.entries[i] = e
	}
}

// acquiresWithID reports whether call's slots and units must reach the owner in one entry,
// so that the owner skips both if it knows the ID from a retry.
func acquiresWithID(call *limiter.Call) bool {
	return call.ID != limiter.CallID{} && call.Op.Properties().Occupies
}

// recordSlots records how an admitted call changes the slots that the owner has yet to hear of.
// Their holders will renew them with the owner.
func (l *pendingUsage) recordSlots(call *limiter.Call) {
	if !call.Op.OfLease() || acquiresWithID(call) {
		return
	}
	l.edit(call.Subject, func(a *account, now limiter.Instant) {
		hadUsage := a.size() > 0
		a.dropSlots(call.Lease, now.Wall)
		if call.Op == limiter.Release {
			return
		}
		if call.Op == limiter.Renew && !hadUsage { // there were no pending slots to prolong
			return
		}

		e := entry{op: limiter.Occupy, lease: call.Lease, ttl: call.TTL}
		for i := range call.Charges {
			if c := &call.Charges[i]; c.Limit.Algorithm == limiter.Concurrency {
				b := l.amountOfLocked(c, c.Cost, now.Wall)
				b.ends = now.Wall + int64(call.TTL)
				e.amounts = append(e.amounts, b)
			}
		}
		if len(e.amounts) > 0 {
			a.entries = append(a.entries, e)
			a.conserve = a.conserve || call.Conserve
			a.group.id = call.Charges[0].Group
			a.group.origin = max(a.group.origin, call.Charges[0].Origin) // a renewal has none
		}
	})
}

// dropSlots removes the pending slots of a concurrency lease, and all slots that have expired at now.
func (a *account) dropSlots(lease limiter.LeaseID, now int64) {
	for i := range a.entries {
		e := &a.entries[i]
		if e.op != limiter.Occupy {
			continue
		}
		e.amounts = slices.DeleteFunc(e.amounts, func(b amount) bool {
			isSlot := b.limit.Algorithm == limiter.Concurrency
			return isSlot && (e.lease == lease || b.ends <= now)
		})
	}
	a.entries = slices.DeleteFunc(a.entries, func(e entry) bool { return len(e.amounts) == 0 })
}

// Undo takes back what was charged for a call whose caller was told otherwise. results are the
// answer that the caller did not get, and asked is when the call was made. For an Update, that
// answer must be in the call's operations.
//
// The slots of a concurrency lease stay, unless the call has an ID: without one, its caller releases them.
func (s *Share) Undo(call *limiter.Call, results []limiter.Result, asked limiter.Instant) {
	if call.Op == limiter.Update {
		s.undoUpdate(call, asked)
		return
	}
	if !cluster.Charged(call, results) {
		return
	}

	l := s.pending
	l.edit(call.Subject, func(a *account, _ limiter.Instant) {
		a.group = groupOf(call)
		e := entry{op: limiter.Refund, id: call.ID, lease: call.Lease}
		for i := range call.Charges {
			c := &call.Charges[i]
			b := l.amountOfLocked(c, -c.Cost, asked.Wall)
			b.ends = asked.Wall + int64(refundLife(call, c, &results[i]))
			switch {
			case c.Cost == 0:
			case call.ID != limiter.CallID{}:
				e.amounts = append(e.amounts, b)
			case c.Limit.Algorithm != limiter.Concurrency:
				a.cancel(b)
			}
		}
		if len(e.amounts) > 0 {
			a.entries = append(a.entries, e)
		}
	})
}

// refundLife returns for how long a charge that was answered with r can be refunded.
func refundLife(call *limiter.Call, c *limiter.Charge, r *limiter.Result) time.Duration {
	switch {
	case c.Limit.Algorithm == limiter.Concurrency:
		return call.TTL
	case c.Limit.Algorithm.Windowed() && (call.Conserve || c.Limit.Durable):
		return min(r.ResetAfter, maxLifetime) - SendTimeout // it must not arrive in the next window
	}
	return min(r.ResetAfter, maxLifetime)
}
