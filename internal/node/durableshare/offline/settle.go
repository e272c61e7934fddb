package offline

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// HasReceipt reports whether the check or a settlement of call's receipt is pending here. A settlement
// must then go to [Machine.Settle]. Any other should try the owner first.
func (m *Machine) HasReceipt(call *limiter.Call) bool {
	return m.withReceipt(limiter.Confirm, call) != nil || m.withReceipt(limiter.Settle, call) != nil
}

func (m *Machine) withReceipt(op limiter.Op, call *limiter.Call) *entry {
	return m.byReceipt[receiptKey{op, call.Subject, call.Receipt}]
}

// Settle adds a settlement for the owner, unless it repeats a pending one. The caller may be answered
// after the next write. call may include limits that are not durable.
func (m *Machine) Settle(now limiter.Instant, call *limiter.Call) (repeated bool, err error) {
	if m.withReceipt(limiter.Settle, call) != nil {
		return true, nil
	}
	check := m.withReceipt(limiter.Confirm, call)
	if check == nil { // a full share still settles its own checks
		if err := m.canStore(call); err != nil {
			return false, err
		}
	}
	e := m.newEntry(limiter.Settle, call, now.Wall)
	if e.call.Stamp != nil && intentOf(call) == "" { // the owner stores an intent with its ticket
		e.call.Stamp.Ticket = limiter.Ticket{} // the receipt identifies it
	}
	for i, c := range call.Charges {
		if c.Limit.Durable {
			e.usage[i] = m.settledUsage(now, call, &c, check)
		}
	}
	m.divideSettlement(now, e, check)
	m.submit(e)
	return false, nil
}

// settledUsage returns what one charge of a settlement takes from the share. check may be nil.
func (m *Machine) settledUsage(now limiter.Instant, call *limiter.Call, c *limiter.Charge, check *entry) usage {
	spent := m.spent[c.ID(call.Subject)]
	difference := min(c.Cost-call.Charged, maxSpent-spent.units)
	if check != nil {
		i := slices.IndexFunc(check.call.Charges, func(own limiter.Charge) bool { return own.Tag == c.Tag })
		if i >= 0 {
			return usage{units: max(difference, -check.usage[i].units), end: check.usage[i].end}
		}
	}
	end := periodEnd(c.Limit, checkedAt(now, call))
	if c.Limit.Align == limiter.AlignFirst && spent.end > now.Wall {
		end = min(end, spent.end) // a later end would start a new share
	}

	// A refund makes no room, because the receipt may have been settled elsewhere.
	return usage{units: max(difference, 0), end: end}
}
