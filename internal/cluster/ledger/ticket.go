package ledger

import (
	"github.com/murmurate/murmurate/internal/base/batchnumber"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// A ticket's entry has the number of its slot's latest call in Units. Extra has the rest; see ticketEntry.

const (
	// ticketLife is how long after a call its node may still retry or void it.
	ticketLife = int64(timing.RememberCall)
	// shareLife is how long a node may keep a share's usage before it sends that, or sends it again.
	shareLife = int64(timing.ShareLife)
)

// ticketState says what has become of a ticket's call. The values are stored.
type ticketState uint64

const (
	// ticketNew is also the state of a call without a ticket.
	ticketNew ticketState = iota
	ticketApplied
	ticketVoided
	// ticketRepeat means that the call was admitted as a repeat, and is counted in the entry of its ID.
	ticketRepeat
	// ticketFinal is not stored. It means that the call's outcome can no longer change, because its
	// slot is reused or forgotten.
	ticketFinal
)

// isOver reports whether a call in this state must not be applied any more.
func (s ticketState) isOver() bool { return s == ticketVoided || s == ticketFinal }

// intentBit is added to a stored state if an intent follows the charges.
const intentBit = 0x40

// ticketEntry is what a book knows of a slot's latest call.
type ticketEntry struct {
	state   ticketState
	charges []charge
	intent  durable.Intent
}

func stateOf(v Value) ticketState { return ticketState((&fields{v.Extra}).next() &^ intentBit) }

func hasIntent(v Value) bool { return v.Extra != "" && v.Extra[0]&intentBit != 0 }

func ticketOf(v Value) ticketEntry {
	f := fields{v.Extra}
	t := ticketEntry{state: ticketState(f.next() &^ intentBit), charges: f.charges()}
	if hasIntent(v) {
		t.intent = durable.Intent{DueAt: int64(f.next()), Calls: f.text()}
	}
	f.steps(t.charges)
	return t
}

func (t *ticketEntry) encode() string {
	var buf [64]byte
	b := appendFields(buf[:0], uint64(t.state))
	b = appendChargeFields(b, t.charges)
	if t.intent.Calls != "" {
		b[0] |= intentBit
		b = appendFields(b, uint64(t.intent.DueAt), uint64(len(t.intent.Calls)))
		b = append(b, t.intent.Calls...)
	}
	return string(appendSteps(b, t.charges))
}

// ticket returns the call's ticket. A reconciled call without one gets it from its batch number.
func (d *draft) ticket() durable.Ticket {
	if d.stamp.Ticket != (durable.Ticket{}) || d.call.Purpose != limiter.ForReconcile {
		return d.stamp.Ticket
	}
	number := batchnumber.FromHold(d.call.Hold)
	if number.IsZero() {
		return durable.Ticket{}
	}

	// Each place of a sequence is a slot, which the next batch reuses. Ticket numbers begin at 1.
	return durable.Ticket{Slot: hashOf(number.Sequence, number.Place), Number: number.Batch + 1}
}

func (d *draft) ticketKey() Key { return d.m.ticketKey(d.h.partition, d.ticket().Slot) }

func (d *draft) ticketState() ticketState {
	number := int64(d.ticket().Number)
	if number == 0 {
		return ticketNew
	}
	switch latest := d.get(d.ticketKey()); {
	case latest.Units < number && d.ticketMayBeLost():
		return ticketFinal
	case latest.Units < number:
		return ticketNew
	case latest.Units > number:
		return ticketFinal
	default:
		return stateOf(latest)
	}
}

// ticketMayBeLost reports whether the call completes a check whose ticket may have been dropped to make
// room, or damaged. That check was probably acknowledged, so it must be neither voided nor charged again.
func (d *draft) ticketMayBeLost() bool {
	completes := d.stamp.Probe || (d.call.Purpose == limiter.ForReconcile && d.stamp.Intent.Calls != "")
	return completes && d.stamp.CheckedAt <= d.live(d.m.lostTicketsKey(d.h.partition)).Units+clockMargin
}

// setTicket records the state of the call, if it has a ticket.
func (d *draft) setTicket(state ticketState, charges []charge) {
	number := int64(d.ticket().Number)
	if number == 0 {
		return
	}
	life := ticketLife
	if d.stamp.Ticket == (durable.Ticket{}) { // it is a share's number
		life = shareLife
	}
	t := ticketEntry{state: state, charges: charges, intent: d.stamp.Intent}
	d.set(d.ticketKey(), Value{End: d.now.Wall + life, Units: number, Extra: t.encode()})
}
