package ledger

import (
	"time"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// A ticket's entry has the number of its slot's latest call in Units. Extra has that call's state and charges.

const (
	// ticketLife is how long after a call its node may still retry or void it.
	ticketLife = int64(25 * time.Hour)
	// shareLife is how long a node may keep a share's usage before it sends that, or sends it again.
	shareLife = int64(35 * 24 * time.Hour)
)

// ticketState says what has become of a ticket's call. The values are stored.
type ticketState uint64

const (
	// ticketNew is also the state of a call without a ticket.
	ticketNew ticketState = iota
	ticketApplied
	// ticketOutdated means that the sender has voided the call, or has reused its slot.
	ticketOutdated
	// ticketRepeat means that the call was admitted as a repeat, and is counted in the entry of its ID.
	ticketRepeat
)

// ticket returns the call's ticket. A reconciled call has one in its Hold; see [limiter.ForReconcile].
func (d *draft) ticket() durable.Ticket {
	const batchCalls = 64
	hold := d.call.Hold
	if d.stamp.Ticket == (durable.Ticket{}) && d.call.Purpose == limiter.ForReconcile && hold != (limiter.HoldID{}) {
		return durable.Ticket{Slot: hashOf(hold.Hi, hold.Lo%batchCalls), Number: hold.Lo/batchCalls + 1}
	}
	return d.stamp.Ticket
}

func (d *draft) ticketKey() Key { return d.m.partitionKey(d.h.partition, kindTicket, d.ticket().Slot) }

func (d *draft) ticketState() ticketState {
	number := int64(d.ticket().Number)
	if number == 0 {
		return ticketNew
	}
	switch latest := d.get(d.ticketKey()); {
	case latest.Units < number:
		return ticketNew
	case latest.Units > number:
		return ticketOutdated
	default:
		return ticketState((&fields{latest.Extra}).next())
	}
}

// ticketCharges returns the charges of a call whose state is ticketApplied.
func (d *draft) ticketCharges() []charge {
	f := fields{d.get(d.ticketKey()).Extra}
	f.next()
	return f.charges()
}

// setTicket records the state of the call, if it has a ticket.
func (d *draft) setTicket(state ticketState, charges []charge) {
	number := int64(d.ticket().Number)
	if number == 0 {
		return
	}
	life := ticketLife
	if d.call.Purpose == limiter.ForReconcile {
		life = shareLife
	}
	var buf [64]byte
	extra := encodeCharges(appendFields(buf[:0], uint64(state)), charges)
	d.set(d.ticketKey(), Value{End: d.now.Wall + life, Units: number, Extra: extra})
}
