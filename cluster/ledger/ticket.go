package ledger

import (
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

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

// ticketEntry is what a book knows of a slot's latest call. The entry has the number in Units, and the
// fields after it in Extra.
type ticketEntry struct {
	end int64
	// number is the call's Ticket.Number.
	number int64
	state  ticketState
	// charges is set for a check in ticketApplied.
	charges []charge
	intent  limiter.Intent
}

// ticketNumberOf, ticketStateOf and hasIntent decode one field of a ticketEntry, without an allocation.
func ticketNumberOf(v Value) int64 { return v.Units }

func ticketStateOf(v Value) ticketState {
	f := fields{v.Extra}
	return ticketState(f.next() &^ intentBit)
}

func hasIntent(v Value) bool { return v.Extra != "" && v.Extra[0]&intentBit != 0 }

func ticketOf(v Value) ticketEntry {
	f := fields{v.Extra}
	t := ticketEntry{end: v.End, number: v.Units}
	t.state = ticketState(f.next() &^ intentBit)
	t.charges = f.charges()
	if hasIntent(v) {
		t.intent = limiter.Intent{DueAt: int64(f.next()), Calls: f.text()}
	}
	f.steps(t.charges)
	return t
}

func (t *ticketEntry) value() Value {
	var buf [64]byte
	b := appendFields(buf[:0], uint64(t.state))
	b = appendChargeFields(b, t.charges)
	if t.intent.Calls != "" {
		b[0] |= intentBit
		b = appendFields(b, uint64(t.intent.DueAt))
		b = appendText(b, t.intent.Calls)
	}
	b = appendSteps(b, t.charges)
	return Value{End: t.end, Units: t.number, Extra: string(b)}
}

// ticket returns the call's ticket. A reconciled call without one gets it from its batch number.
func (d *draft) ticket() limiter.Ticket {
	if d.stamp.Ticket != (limiter.Ticket{}) || !d.isReconciled() {
		return d.stamp.Ticket
	}
	number := d.call.Number
	if number.IsZero() {
		return limiter.Ticket{}
	}

	// Each place of a sequence is a slot, which the next batch reuses. Ticket numbers begin at 1.
	return limiter.Ticket{Slot: hashOf(number.Sequence, number.Place), Number: number.Batch + 1}
}

func (d *draft) ticketKey() Key { return d.m.ticketKey(d.h.partition, d.ticket().Slot) }

// ticketCharges returns the charges that are stored with the call's ticket.
func (d *draft) ticketCharges() []charge { return ticketOf(d.get(d.ticketKey())).charges }

// ticketAsCallID returns an ID by which the table can recognize the retries of a call that has none.
func (d *draft) ticketAsCallID() limiter.CallID {
	return limiter.CallID{Hi: d.stamp.Ticket.Slot, Lo: d.stamp.Ticket.Number}
}

func (d *draft) ticketState() ticketState {
	number := int64(d.ticket().Number)
	if number == 0 {
		return ticketNew
	}
	stored := d.get(d.ticketKey())
	switch latest := ticketNumberOf(stored); {
	case latest < number && d.ticketMayBeLost():
		return ticketFinal
	case latest < number:
		return ticketNew
	case latest > number:
		return ticketFinal // the call was delayed, and its node has reused the slot meanwhile
	default:
		return ticketStateOf(stored)
	}
}

// ticketMayBeLost reports whether the call completes a check whose ticket may have been dropped to make
// room, or damaged. That check was probably acknowledged, so it must be neither voided nor charged again.
func (d *draft) ticketMayBeLost() bool {
	isChargeOfIntent := d.isReconciled() && d.stamp.Intent.Calls != ""
	if !d.stamp.Probe && !isChargeOfIntent {
		return false
	}
	lostUntil := droppedUntilOf(d.live(d.m.lostTicketsKey(d.h.partition)))
	return d.stamp.CheckedAt <= lostUntil+clockMargin
}

// setTicket records the state of the call, if it has a ticket.
func (d *draft) setTicket(state ticketState, charges []charge) {
	number := int64(d.ticket().Number)
	if number == 0 {
		return
	}
	life := ticketLife
	if d.stamp.Ticket == (limiter.Ticket{}) { // it is a share's number
		life = shareLife
	}
	t := ticketEntry{end: d.now.Wall + life, number: number, state: state, charges: charges, intent: d.stamp.Intent}
	d.set(d.ticketKey(), t.value())
}
