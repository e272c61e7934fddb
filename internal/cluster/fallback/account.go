package fallback

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/counter/countercall"
	"github.com/murmurate/murmurate/limiter"
)

// account is the pending usage of one key.
type account struct {
	// amounts are the charges and refunds that need no call of their own.
	amounts []amount
	// entries are those that do, oldest first.
	entries []entry
	// counter is set if the key is a plain counter. There are no amounts or entries then.
	counter *counter.Local
	// conserve is set if the key has spent a share of a conserved limit.
	conserve bool
	// origin is the Origin of the key's counters.
	origin limiter.Origin
}

// entry is usage that the owner must be able to recognize, by its receipt, lease or ID.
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
	ends := b.at
	newest := func(amounts []amount) bool {
		for i := range slices.Backward(amounts) {
			if other := &amounts[i]; other.units > 0 && other.sameCounter(b) {
				ends = max(ends, other.ends)
				return true
			}
		}
		return false
	}
	newest(a.amounts)
	for i := len(a.entries) - 1; i >= 0 && !newest(a.entries[i].amounts); {
		i--
	}
	return time.Duration(ends - b.at)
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

// cancel adds a refund. The owner's charge stands for one that the share has admitted since,
// usually that of the same call, so the two cancel out and neither is sent.
func (a *account) cancel(refund amount) {
	for i := range slices.Backward(a.amounts) {
		if charge := &a.amounts[i]; charge.units > 0 && charge.sameCounter(&refund) && charge.at >= refund.at {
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
func (a *account) settle(s entry) {
	for i := range slices.Backward(a.entries) {
		e := &a.entries[i]
		if e.receipt != s.receipt {
			continue
		}
		if e.op == limiter.Settle {
			return
		}
		for j := range s.amounts {
			diff := &s.amounts[j]
			if k := slices.IndexFunc(e.amounts, func(b amount) bool { return b.sameCounter(diff) }); k >= 0 && diff.units < 0 {
				diff.units += e.amounts[k].reduce(-diff.units)
			}
		}
		break
	}
	a.entries = append(a.entries, s)
}

// dropExpired removes what no longer counts at now.
func (a *account) dropExpired(now int64) {
	a.amounts = slices.DeleteFunc(a.amounts, func(b amount) bool { return b.ends <= now })
	a.entries = slices.DeleteFunc(a.entries, func(e entry) bool {
		return !slices.ContainsFunc(e.amounts, func(b amount) bool { return b.ends > now })
	})
	if a.counter != nil && a.counter.Get(now).TTL == counter.Missing {
		a.counter = nil
	}
}

// peek returns a call that finds out whether the key's owner decides its limits.
func (a *account) peek(subject limiter.Subject) *limiter.Call {
	if a.counter != nil {
		return countercall.Get(subject, limiter.ForReconcile)
	}
	amounts := a.amounts
	if len(amounts) == 0 {
		amounts = a.entries[0].amounts
	}
	charge := limiter.Charge{Limit: amounts[0].limit, Tag: amounts[0].tag, Cost: 1}
	return &limiter.Call{Op: limiter.Peek, Subject: subject, Charges: []limiter.Charge{charge}, Conserve: a.conserve}
}

// calls returns the calls that bring the owner up to date at now, without their numbers.
func (a *account) calls(subject limiter.Subject, now limiter.Instant) (calls []*usageCall) {
	if a.counter != nil {
		if op, due := a.counter.Pending(now.Wall); due {
			u := &usageCall{Call: countercall.New(a.origin, subject, []counter.Op{op}), taken: now, lifetimes: []time.Duration{resendFor}}
			u.Charges = slices.Clone(u.Charges) // trim writes to them
			calls = append(calls, u)
		}
		return calls
	}
	var refunds []*usageCall // they go first, to make room
	for _, e := range append(a.totals(now.Wall), a.entries...) {
		switch u := e.call(subject, now, a.conserve, a.origin); {
		case len(u.Charges) == 0:
		case e.op == limiter.Refund:
			refunds = append(refunds, u)
		default:
			calls = append(calls, u)
		}
	}
	return append(refunds, calls...)
}

// totals sums the amounts by counter, and returns them as charges and refunds.
func (a *account) totals(now int64) (entries []entry) {
	var charges, refunds []amount
	for _, b := range a.amounts {
		sums := &charges
		b.units = b.left(now)
		if b.units < 0 {
			sums = &refunds
		}
		if i := slices.IndexFunc(*sums, func(sum amount) bool { return sum.sameCounter(&b) }); i >= 0 {
			b.units, b.ends = b.units+(*sums)[i].units, max(b.ends, (*sums)[i].ends)
			(*sums)[i] = b
		} else if b.units != 0 {
			*sums = append(*sums, b)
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

// call returns the call for what is left of e at now.
func (e *entry) call(subject limiter.Subject, now limiter.Instant, conserve bool, origin limiter.Origin) *usageCall {
	u := &usageCall{taken: now, Call: limiter.Call{
		Op: e.op, Subject: subject, ID: e.id, Receipt: e.receipt, Lease: e.lease, TTL: e.ttl, Charged: e.charged,
		Conserve: conserve && e.op != limiter.Refund, // a refund that is lost exceeds no limit
	}}
	isTotal := e.id == limiter.CallID{} && e.receipt == limiter.ReceiptID{}
	for _, b := range e.amounts {
		units := b.left(now.Wall)
		if isTotal || e.id != (limiter.CallID{}) || (e.op == limiter.Settle && b.units < 0) {
			units = b.units // a total has faded already; the owner compares an ID's cost, and fades an estimate itself
		}
		life := time.Duration(b.ends - now.Wall)
		if b.limit.Algorithm == limiter.SlidingWindow && !u.Conserve && b.units > 0 {
			// The usage fades during the next window, but a resend would charge it in full.
			// Only a conserved limit prefers that to losing it.
			life = min(life, b.limit.WindowEnd(now))
		}
		if e.op == limiter.Refund {
			units = -units
		}
		if e.op == limiter.Pause {
			u.TTL = min(life, limiter.MaxPause)
		}
		if life > 0 {
			u.Charges = append(u.Charges, limiter.Charge{Limit: b.limit, Tag: b.tag, Cost: e.charged + units, Origin: origin})
			u.lifetimes = append(u.lifetimes, life)
		}
	}
	return u
}
