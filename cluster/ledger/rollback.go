package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// rollBack undoes a subject's latest calls as far as they have failed. A failed call stays if a later
// one still waits, because that one was decided on top of it. The node that sent it voids it then.
func (m *Machine) rollBack(now limiter.Instant, p int, subject limiter.Subject) {
	d := m.beginWithoutLease(now, p)
	var denials []*Pending
	for i, c := range slices.Backward(m.waiting[p]) {
		if !c.isOf(subject) {
			continue
		}
		if c.denied {
			denials = append(denials, c)
			continue
		}
		if !c.Finished {
			break
		}
		ownsInSameTerm := d != nil && c.write.Term == d.write.Term
		if c.final || !ownsInSameTerm {
			// This call stays, so the earlier ones must too. Their rollback would erase its charge
			// but not its ticket, and its void would then refund it a second time.
			makeFinal(m.waiting[p][:i+1])
			break
		}
		d.undo(c)
		c.final = true
		for _, denial := range denials {
			m.finish(denial, ErrAgain) // there may be room for it now
		}
	}
	if d != nil && len(d.changed) > 0 {
		d.publish()
	}
}

// undo puts back what a call has changed.
func (d *draft) undo(c *Pending) {
	d.setCall(c.Call, make([]limiter.Result, len(c.Call.Charges)))
	if c.charged && d.hasID() {
		d.h.undoneIDs++
	}
	if c.charged {
		// The table gives back the call's other limits and slots, and ends a cooldown that it has caused.
		for i := range c.Call.Charges {
			d.limits[i].Units = -c.Call.Charges[i].Cost
		}
		refund := d.refundCall(c.decidedAt)
		_ = d.m.options.Table.DoPinned(d.now, refund, d.results, limiter.FirstAttempt, d.limits) // it fails only in a handoff
	}
	for _, e := range slices.Backward(c.replaced) {
		// A sender that has given up on the call may have used its slot for another key since.
		slotReused := e.kind() == kindTicket && ticketNumberOf(d.get(e.Key)) > int64(d.ticket().Number)
		if !slotReused {
			d.setAndPin(e.Key, e.Value)
		}
	}

	// The table has refunded the whole cost to each limit of a cascade, even to one that took none of it.
	for _, i := range slices.Concat(c.Call.SpillCascades()...) {
		key := c.Call.Charges[i].ID(c.Call.Subject)
		d.m.pin(d.now, key, d.h.counter(key))
	}
}

// forbidRollback is called when a partition's entries change without a call. Putting back earlier
// values would undo that change too.
func (m *Machine) forbidRollback(p int) { makeFinal(m.waiting[p]) }

func makeFinal(calls []*Pending) {
	for _, c := range calls {
		c.final = true
	}
}
