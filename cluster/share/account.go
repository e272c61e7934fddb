package share

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// account is the pending usage of one key.
type account struct {
	// amounts are the charges and refunds that can be summed before they are sent.
	amounts []amount
	// entries are those that each need a call of their own, oldest first.
	entries []entry
	// counter is set if the key is a plain counter. There are no amounts or entries then.
	counter *keyspace.LocalCounter
	// conserve is set if the key has spent a share of a conserved limit.
	conserve bool
	group    group
}

// group identifies the policy or limit whose room a key's counters take.
type group struct {
	origin limiter.Origin
	id     uint32
}

func groupOf(call *limiter.Call) group {
	return group{call.Charges[0].Origin, call.Charges[0].Group}
}

// update returns the call that runs op on a plain counter of g.
func (g group) update(subject limiter.Subject, op keyspace.CounterOp) limiter.Call {
	call := limiter.NewUpdate(g.origin, subject, []keyspace.CounterOp{op})
	limiter.SetCounterGroup(&call, g.id, nil)
	return call
}

// entry is usage that the owner must be able to recognize, by its receipt, concurrency lease or ID.
type entry struct {
	// op is Confirm, Refund, Settle, Occupy or Pause. A pause has one amount without units,
	// which ends with it.
	op      limiter.Op
	id      limiter.CallID
	receipt limiter.ReceiptID
	lease   limiter.LeaseID
	ttl     time.Duration
	// charged is a settlement's estimate. Its amounts are the differences from that.
	charged int64
	amounts []amount
}

// size returns how much the account counts toward maxPending.
func (a *account) size() int {
	if a.counter != nil {
		return 1
	}
	return len(a.amounts) + len(a.entries)
}

// durable reports whether the account has usage of a durable limit.
func (a *account) durable() bool {
	has := func(amounts []amount) bool {
		return slices.ContainsFunc(amounts, func(b amount) bool { return b.limit.Durable })
	}
	return has(a.amounts) || slices.ContainsFunc(a.entries, func(e entry) bool { return has(e.amounts) })
}

// backlog returns how long the bucket of b needs to drain the pending charges.
func (a *account) backlog(b *amount) time.Duration {
	// The end of a charge includes the backlog before it, so only the newest of each list matters.
	ends := b.at
	if charge := newestCharge(a.amounts, b); charge != nil {
		ends = max(ends, charge.ends)
	}
	for i := range slices.Backward(a.entries) {
		if charge := newestCharge(a.entries[i].amounts, b); charge != nil {
			ends = max(ends, charge.ends)
			break
		}
	}
	return time.Duration(ends - b.at)
}

// newestCharge returns the last of amounts that charges the counter of b, or nil.
func newestCharge(amounts []amount, b *amount) *amount {
	for i := range slices.Backward(amounts) {
		other := &amounts[i]
		if other.units > 0 && other.sameCounter(b) {
			return other
		}
	}
	return nil
}

// indexOfCounter returns the index of the first of amounts that has the counter of b, or -1.
func indexOfCounter(amounts []amount, b *amount) int {
	return slices.IndexFunc(amounts, func(other amount) bool { return other.sameCounter(b) })
}

// add merges b into the amounts.
func (a *account) add(b amount) {
	for i := range slices.Backward(a.amounts) {
		if a.amounts[i].absorb(&b) {
			return
		}
	}
	a.amounts = append(a.amounts, b)
}

// cancel adds a refund of what the owner has charged for a call that it answered too late. The share
// has usually admitted that same call since. The refund and the share's charge then cancel out,
// and neither is sent.
func (a *account) cancel(refund amount) {
	for i := range slices.Backward(a.amounts) {
		charge := &a.amounts[i]
		chargedSince := charge.units > 0 && charge.at >= refund.at
		if chargedSince && charge.sameCounter(&refund) {
			refund.units += charge.reduce(-refund.units)
		}
	}

	a.amounts = slices.DeleteFunc(a.amounts, func(b amount) bool { return b.units == 0 })
	if refund.units < 0 {
		a.add(refund)
	}
}

// settle adds a settlement, unless it is a repeat. If the estimate is still pending, what the
// settlement gives back is never charged.
func (a *account) settle(settlement entry) {
	for i := range slices.Backward(a.entries) {
		earlier := &a.entries[i]
		if earlier.receipt != settlement.receipt {
			continue
		}
		if earlier.op == limiter.Settle {
			return
		}

		for j := range settlement.amounts {
			difference := &settlement.amounts[j]
			k := indexOfCounter(earlier.amounts, difference)
			if k >= 0 && difference.units < 0 {
				difference.units += earlier.amounts[k].reduce(-difference.units)
			}
		}
		break
	}
	a.entries = append(a.entries, settlement)
}

// dropExpired removes what no longer counts at now.
func (a *account) dropExpired(now int64) {
	a.amounts = slices.DeleteFunc(a.amounts, func(b amount) bool { return b.ends <= now })
	a.entries = slices.DeleteFunc(a.entries, func(e entry) bool {
		return !slices.ContainsFunc(e.amounts, func(b amount) bool { return b.ends > now })
	})
	if a.counter != nil && a.counter.Get(now).TTL == keyspace.MissingCounter {
		a.counter = nil
	}
}

// peek returns a call that finds out whether the key's owner decides its limits.
func (a *account) peek(subject limiter.Subject) *limiter.Call {
	if a.counter != nil {
		return limiter.NewGet(subject, limiter.ForReconcile)
	}
	amounts := a.amounts
	if len(amounts) == 0 {
		amounts = a.entries[0].amounts
	}
	charge := limiter.Charge{Limit: amounts[0].limit, Tag: amounts[0].tag, Cost: 1}
	return &limiter.Call{Op: limiter.Peek, Subject: subject, Charges: []limiter.Charge{charge}, Conserve: a.conserve}
}

// calls returns the calls that bring the owner up to date at now, without their numbers.
func (a *account) calls(subject limiter.Subject, now limiter.Instant) []*usageCall {
	if a.counter != nil {
		op, due := a.counter.Pending(now.Wall)
		if !due {
			return nil
		}
		u := &usageCall{
			Call:      a.group.update(subject, op),
			taken:     now,
			lifetimes: []time.Duration{resendFor},
		}
		u.Charges = slices.Clone(u.Charges) // all Updates share their charges, and trim writes to them
		return []*usageCall{u}
	}

	var refunds, others []*usageCall
	for _, e := range append(a.totals(now.Wall), a.entries...) {
		u := e.call(subject, now, a.conserve, a.group)
		switch {
		case len(u.Charges) == 0: // all of it has expired
		case e.op == limiter.Refund:
			refunds = append(refunds, u)
		default:
			others = append(others, u)
		}
	}
	return append(refunds, others...) // the refunds go first, to make room
}

// totals sums the amounts by counter, and returns them as charges and refunds.
func (a *account) totals(now int64) (entries []entry) {
	var charges, refunds []amount
	for _, b := range a.amounts {
		b.units = b.left(now)
		if b.units < 0 {
			refunds = addToSums(refunds, b)
		} else {
			charges = addToSums(charges, b)
		}
	}

	for part := range slices.Chunk(charges, limiter.MaxCharges) {
		entries = append(entries, entry{op: limiter.Confirm, amounts: part})
	}
	for part := range slices.Chunk(refunds, limiter.MaxCharges) {
		entries = append(entries, entry{op: limiter.Refund, amounts: part})
	}
	return entries
}

// addToSums adds b to sums, which has one amount for each counter. The sum takes the limit of b.
func addToSums(sums []amount, b amount) []amount {
	if i := indexOfCounter(sums, &b); i >= 0 {
		b.units += sums[i].units
		b.ends = max(b.ends, sums[i].ends)
		sums[i] = b
	} else if b.units != 0 {
		sums = append(sums, b)
	}
	return sums
}

// call returns the call for what is left of e at now.
func (e *entry) call(subject limiter.Subject, now limiter.Instant, conserve bool, g group) *usageCall {
	u := &usageCall{taken: now}
	u.Call = limiter.Call{
		Op:       e.op,
		Subject:  subject,
		ID:       e.id,
		Receipt:  e.receipt,
		Lease:    e.lease,
		TTL:      e.ttl,
		Charged:  e.charged,
		Conserve: conserve && e.op != limiter.Refund, // a refund that is lost exceeds no limit
	}

	for _, b := range e.amounts {
		units := e.unitsToSend(&b, now.Wall)
		if e.op == limiter.Refund {
			units = -units // the cost of a Refund is positive
		}

		life := time.Duration(b.ends - now.Wall)
		if b.limit.Algorithm.Properties().Fades && !u.Conserve && b.units > 0 {
			// The usage fades during the next window, but a resend would charge it in full.
			// Only a conserved limit prefers that to losing it.
			life = min(life, b.limit.WindowEnd(now))
		}
		if e.op == limiter.Pause {
			u.TTL = min(life, limiter.MaxPause)
		}

		if life > 0 {
			charge := limiter.Charge{Limit: b.limit, Tag: b.tag, Cost: e.charged + units, Origin: g.origin, Group: g.id}
			u.Charges = append(u.Charges, charge)
			u.lifetimes = append(u.lifetimes, life)
		}
	}
	return u
}

// unitsToSend returns how many units of b, an amount of e, the owner is told about at now.
func (e *entry) unitsToSend(b *amount, now int64) int64 {
	switch {
	case e.id != limiter.CallID{}:
		// The owner compares the cost with that of other calls with this ID.
		return b.units
	case e.receipt == limiter.ReceiptID{}:
		// These are concurrency slots, or a total that already excludes what has expired.
		return b.units
	case e.op == limiter.Settle && b.units < 0:
		// The owner itself works out how much of the estimate has expired.
		return b.units
	}
	return b.left(now)
}
