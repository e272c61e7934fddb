package offline

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// mergeStep is the number of pending entries at which merging starts, and by which its span doubles.
	mergeStep = 1 << 11
	// maxSpent keeps the pending usage of a soft limit from overflowing.
	maxSpent = 1 << 62
)

// Check is a call for the share, with what the node knows about its key.
type Check struct {
	// Call has only durable limits. Any Op but Peek asks for units.
	Call *limiter.Call
	// Nodes is the number of nodes that share each limit. Fewer than 2 count as 2.
	Nodes int
	// Copy is what a copy of the counters answers to a peek, or nil if none is reachable.
	Copy []limiter.Result
	// Denials has a result for each limit, which is a denial if the owner's still applies. It may be nil.
	Denials []limiter.Result
	// Paused is how long the key is still paused.
	Paused time.Duration
}

// Check decides a call and fills results. It returns a Claim if it admits a call that is no Peek.
// The repeat of a check charges nothing, but has a Claim too, because the first attempt may yet be canceled.
func (m *Machine) Check(now limiter.Instant, c Check, results []limiter.Result) (*Claim, error) {
	call := c.Call
	usages := make([]usage, len(results))
	rooms := make([]int64, len(results))
	for i := range results {
		results[i], usages[i], rooms[i] = m.evaluate(now, &c, i)
	}
	for _, cascade := range call.SpillCascades() {
		m.poolCascade(now, call, cascade, rooms, results, usages)
	}
	for i := range results {
		if !results[i].Allowed && exceedsCapacity(call, i) {
			results[i].RetryAfter = limiter.Never
		}
	}

	admitted := !slices.ContainsFunc(results, func(r limiter.Result) bool { return !r.Allowed })
	first := m.firstAttempt(now, call)
	switch {
	case first != nil && first.matches(call):
		first.answerRepeat(call, results)
		if call.Op == limiter.Peek {
			return nil, nil
		}
		first.claims++
		return &Claim{e: first}, nil
	case call.Op == limiter.Peek:
		return nil, nil
	case first != nil:
		refuseReusedID(results)
		return nil, nil
	case !admitted:
		return nil, nil
	}
	if err := m.canStore(call); err != nil {
		return nil, err
	}

	// The check is made now, in the period whose share it takes. Its ticket belongs to the
	// attempt at the owner, which is voided.
	stamp := limiter.Stamp{CheckedAt: now.Wall}
	if call.Stamp != nil {
		stamp.Scope = call.Stamp.Scope
		stamp.Listing = call.Stamp.Listing
		stamp.Tier = call.Stamp.Tier
		stamp.Label = call.Stamp.Label
	}
	e := m.newEntry(limiter.Confirm, call, now.Wall)
	e.call.Stamp = &stamp
	e.usage = usages
	e.claims = 1
	m.add(e)
	for i := range results {
		results[i].Remaining = max(results[i].Remaining-usages[i].units, 0)
	}
	return &Claim{e: e}, nil
}

// evaluate returns the result of limit i before any charge, what the call would take from its share,
// and what is left of the whole limit.
func (m *Machine) evaluate(now limiter.Instant, c *Check, i int) (limiter.Result, usage, int64) {
	charge := &c.Call.Charges[i]
	limit := charge.Limit
	id := charge.ID(c.Call.Subject)

	cooling := c.Paused > 0
	wait := c.Paused
	var copied *usage
	if c.Copy != nil {
		copied = new(usageOf(now, limit, &c.Copy[i]))
		cooling = cooling || c.Copy[i].Cooling
		wait = max(wait, c.Copy[i].RetryAfter)
	}
	counted := m.known.best(now, id, copied)

	// m.known has no cooldowns, and the keys of any policy can displace its counts.
	switch {
	case c.Denials == nil || c.Denials[i].Allowed:
	case c.Denials[i].Cooling:
		cooling = true
		wait = max(wait, c.Denials[i].RetryAfter)
	case copied == nil:
		counted.units = max(counted.units, limit.Count-c.Denials[i].Remaining)
	}

	spent := m.spent[id].usage
	if spent.end <= now.Wall {
		spent = usage{end: periodEnd(limit, now.Wall)}
		if limit.Align == limiter.AlignFirst && counted.end > now.Wall {
			spent.end = counted.end
		}
	}

	// The owner's count may show none of what is pending.
	room := limit.Count - max(counted.units+spent.units, 0)
	share := limit.Count/int64(max(c.Nodes, 2)) - max(spent.units, 0)
	need := max(charge.Cost, 1)
	isFirst := spent.units <= 0 // a first call may exceed the share
	fits := need <= room && (need <= share || isFirst)
	if limit.Soft {
		fits = true
		share = room
	}

	rest := time.Duration(spent.end - now.Wall)
	r := limiter.Result{
		Allowed: fits && !cooling, Cooling: cooling, Source: limiter.SourceShare, Limit: limit.Count,
		Remaining: max(min(room, share), 0), Excess: max(-room, 0), NextUnit: rest, ResetAfter: rest,
	}
	if fits && cooling && wait > 0 {
		r.RetryAfter = min(wait, timing.MaxShareRetry)
	} else if !r.Allowed {
		r.RetryAfter = min(max(rest, wait), timing.MaxShareRetry)
	}
	return r, usage{units: min(charge.Cost, maxSpent-spent.units), end: spent.end}, room
}

// firstAttempt returns the check that has used the ID of call, or nil.
func (m *Machine) firstAttempt(now limiter.Instant, call *limiter.Call) *entry {
	e := m.byID[idKey{call.Subject, call.ID}]
	if e == nil || now.Wall-e.at >= repeatWindow {
		return nil
	}
	return e
}

// FirstReceipt returns the receipt with which this share has admitted an earlier attempt of call.
func (m *Machine) FirstReceipt(now limiter.Instant, call *limiter.Call) (id limiter.ReceiptID, found bool) {
	if e := m.firstAttempt(now, call); e != nil && e.final {
		id = e.call.Receipt
	}
	return id, id != limiter.ReceiptID{}
}

// matches reports whether call has the costs of e, and asks for no receipt that e lacks.
func (e *entry) matches(call *limiter.Call) bool {
	newReceipt := call.Receipt != limiter.ReceiptID{} && e.call.Receipt == limiter.ReceiptID{}
	return !newReceipt && slices.EqualFunc(e.call.Charges, call.Charges, func(a, b limiter.Charge) bool { return a.Cost == b.Cost })
}

func (e *entry) answerRepeat(call *limiter.Call, results []limiter.Result) {
	for i := range results {
		r := &results[i]
		r.Allowed = true
		r.Repeated = true
		r.Cooling = false
		r.RetryAfter = 0
		if call.Receipt != (limiter.ReceiptID{}) {
			r.ReceiptOffset = int32(e.call.Receipt.Lo - call.Receipt.Lo)
		}
	}
}

// refuseReusedID answers a call whose ID belongs to a different one; see [limiter.CallID].
func refuseReusedID(results []limiter.Result) {
	for i := range results {
		results[i].Allowed = false
		results[i].Repeated = true
		results[i].RetryAfter = limiter.Never
	}
}

// canMerge reports whether two checks may reach the owner as one, with the time of the earlier. A reset
// between them then erases both. So checks are merged only as far as the room for entries requires.
func (m *Machine) canMerge(earlier, later *entry) bool {
	span := int64(time.Millisecond) << min(m.pending/mergeStep, 40)
	if m.pending < mergeStep || later.at-earlier.at > span {
		return false
	}
	samePeriods := slices.EqualFunc(earlier.usage, later.usage, func(a, b usage) bool { return a.end == b.end })
	return samePeriods && slices.EqualFunc(earlier.call.Charges, later.call.Charges, func(a, b limiter.Charge) bool {
		return a.Tag == b.Tag && *a.Limit == *b.Limit && a.Cost+b.Cost <= limiter.MaxCount
	})
}

func (m *Machine) merge(earlier, later *entry) {
	m.remove(later)
	m.release(earlier)
	for i := range earlier.usage {
		earlier.call.Charges[i].Cost += later.call.Charges[i].Cost
		earlier.usage[i].units += later.usage[i].units
	}
	m.add(earlier)
	m.save(earlier)
}
