package offline

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A call is stored with its whole cost, which the owner divides among limits that spill. The parts in
// this file only say from which limit's share it is taken meanwhile.

// poolCascade replaces the verdicts and usages that evaluate has found for each limit of a cascade alone.
// rooms has what each limit is thought to have left on all nodes.
func (m *Machine) poolCascade(now limiter.Instant, call *limiter.Call, cascade limiter.SpillCascade, rooms []int64, results []limiter.Result, usages []usage) {
	room := func(i int) int64 { return limiter.SpillRoom(rooms[i], 0, call.Charges[i].Limit.Soft) }
	share := func(i int) int64 { return limiter.SpillRoom(results[i].Remaining, 0, call.Charges[i].Limit.Soft) }
	var rest, shares int64
	isFirst := true // a first call may exceed the share
	cooling := false
	wait := time.Duration(0)
	for _, i := range cascade {
		rest += room(i)
		shares += share(i)
		isFirst = isFirst && m.pendingUnits(now, call.Charges[i].ID(call.Subject)) <= 0
		cooling = cooling || results[i].Cooling
		wait = max(wait, results[i].RetryAfter)
	}

	cost := call.Charges[cascade[0]].Cost
	need := max(cost, 1)
	parts := cascade.Spend(cost, share)
	if need > shares {
		parts = cascade.Spend(cost, room)
	}
	fits := need <= shares || (isFirst && need <= rest)
	allowed := fits && !cooling && cost <= limiter.MaxCount
	if allowed {
		wait = 0
	}
	for place, i := range cascade {
		usages[i].units = min(parts[place], maxSpent-m.pendingUnits(now, call.Charges[i].ID(call.Subject)))
		results[i].Allowed = allowed
		results[i].RetryAfter = wait
	}
}

// exceedsCapacity reports whether limit i and the others of its cascade would deny call even if they were unused.
func exceedsCapacity(call *limiter.Call, i int) bool {
	pooled := limiter.SpillCascade{i}
	for _, cascade := range call.SpillCascades() {
		if slices.Contains(cascade, i) {
			pooled = cascade
		}
	}

	var capacity int64
	for _, k := range pooled {
		limit := call.Charges[k].Limit
		capacity += limiter.SpillRoom(limit.Count, 0, limit.Soft)
	}
	return max(call.Charges[pooled[0]].Cost, 1) > capacity
}

// pendingUnits returns what the pending calls take from a counter's share in its open period.
func (m *Machine) pendingUnits(now limiter.Instant, id limiter.CounterID) int64 {
	if spent := m.spent[id]; spent.end > now.Wall {
		return spent.units
	}
	return 0
}

// divideSettlement makes the usages of a new settlement count once in each cascade. check may be nil.
func (m *Machine) divideSettlement(now limiter.Instant, e, check *entry) {
	call := &e.call
	room := func(i int) int64 {
		c := &call.Charges[i]
		id := c.ID(call.Subject)
		return limiter.SpillRoom(c.Limit.Count, m.known.find(now, id).units+m.pendingUnits(now, id), c.Limit.Soft)
	}
	charged := func(i int) int64 {
		if check == nil {
			return 0
		}
		at := slices.IndexFunc(check.call.Charges, func(c limiter.Charge) bool { return c.Tag == call.Charges[i].Tag })
		if at < 0 {
			return 0
		}
		return check.usage[at].units
	}
	for _, cascade := range call.SpillCascades() {
		parts := cascade.Change(call.Charges[cascade[0]].Cost-call.Charged, room, charged)
		for place, i := range cascade {
			e.usage[i].units = min(parts[place], maxSpent-m.pendingUnits(now, call.Charges[i].ID(call.Subject)))
		}
	}
}
