package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// refund takes back a check whose caller was not admitted.
//
// With the check's ticket it is a void: the sender need not know whether the check has arrived. It is
// taken back if it has, and refused if it still does. Without a ticket, the sender has seen the charge.
func (d *draft) refund() error {
	if d.stamp.Probe {
		return d.probe()
	}
	state := d.ticketState()
	isVoid := d.stamp.Ticket != limiter.Ticket{}
	if state.isOver() {
		return d.acknowledge() // the check is voided already, or its outcome can no longer change
	}
	d.addReceiptOfID()
	earlier := earlierCall{d.findCallID(), d.findReceipt()}

	// The ticket of the first attempt has the charges. If that is voided while a repeat counts, they move to the ID.
	charges := earlier.id.charges
	if state == ticketApplied {
		charges = d.ticketCharges()
	}

	var err error
	switch {
	case isVoid && state == ticketNew:
		err = d.acknowledge() // the check has not arrived, and the voided ticket will refuse it
	case d.callerReliesOn(earlier):
		err = d.acknowledge()
	case isVoid && earlier.id.repeats > 0:
		err = d.withdrawAttempt(earlier.id, charges)
	case earlier.id.repeats > 0, state == ticketRepeat && len(charges) == 0:
		err = d.acknowledge() // the charge is another attempt's
	default:
		err = d.takeBackCheck(earlier, charges, isVoid)
	}
	if err != nil {
		return err
	}
	d.setTicket(ticketVoided, nil)
	return nil
}

// addReceiptOfID completes a refund that names only its check's ID, as one without a ticket does. If the
// check's receipt stayed open, a repeat of the check would be free.
func (d *draft) addReceiptOfID() {
	id := d.findCallID()
	if d.hasReceipt() || !id.hasReceipt() {
		return
	}

	// The ID has the low 32 bits of the receipt's expiry in ms, which is within hours of now.
	now := milliseconds(d.now.Wall)
	timeLeft := int32(id.receipt() - uint32(now))
	expiry := now + int64(timeLeft)
	call := *d.call
	call.Receipt = limiter.ReceiptID{Hi: call.ID.Hi, Lo: uint64(expiry)}
	d.call = &call
}

// callerReliesOn reports whether a check is settled, or may have repeats that its ID does not count.
func (d *draft) callerReliesOn(earlier earlierCall) bool {
	if d.hasID() && !earlier.id.Exists() {
		return true // the ID has expired or was evicted, and its count of repeats with it
	}
	return earlier.receipt.flags.has(receiptRepeated) || earlier.receipt.isSettled()
}

// withdrawAttempt voids one of several attempts that rely on a charge. A void of the last takes it back.
func (d *draft) withdrawAttempt(id callID, charges []charge) error {
	if err := d.acknowledge(); err != nil {
		return err
	}
	id.repeats--
	id.charges = charges
	d.set(id.Key, id.value())
	return nil
}

// takeBackCheck refunds a check, and deletes its ID and receipt, so that a later attempt is charged again.
func (d *draft) takeBackCheck(earlier earlierCall, charges []charge, isVoid bool) error {
	if isVoid {
		d.enterVoid(charges)
	} else {
		for i, c := range d.durableCharges {
			d.limits[i].Units = -c.Cost
		}
	}
	call := d.refundCall(d.stamp.CheckedAt)
	if err := d.runChanges(*call); err != nil {
		return err
	}
	if isVoid && d.mayBeInBackup() {
		d.leaveTombstones(earlier, charges)
	}
	if earlier.id.Exists() {
		d.set(earlier.id.Key, Value{})
	}
	if earlier.receipt.exists() {
		d.set(earlier.receipt.key, Value{})
		d.dropMarkedCharges()
	}
	return nil
}

func (d *draft) enterVoid(charges []charge) {
	for cascade := range d.cascades {
		for _, i := range cascade {
			d.loadRowOfCheck(i, charges)
		}
		d.giveBack(cascade, charges, maxUnits) // all that the check was charged
	}
}

// refundCall returns the table's part of undoing the call. It leaves out the units of ordinary limits
// that may have drained or left their window since chargedAt.
func (d *draft) refundCall(chargedAt int64) *limiter.Call {
	call := d.tableCall()
	call.Op = limiter.Refund
	call.Purpose = limiter.ForCheck
	call.Charges = slices.Clone(call.Charges)
	for i, c := range call.Charges {
		var countsFor time.Duration
		switch c.Limit.Algorithm {
		case limiter.Concurrency:
			continue // a slot counts until it is released
		case limiter.TokenBucket, limiter.LeakyBucket:
			countsFor = c.Limit.RefillTime(c.Cost)
		case limiter.SlidingLog, limiter.SlidingWindow:
			countsFor = c.Limit.Period
		case limiter.FixedWindow, limiter.Quota:
			countsFor = c.Limit.WindowEnd(limiter.At(chargedAt))
		}
		if time.Duration(d.now.Wall-chargedAt) >= countsFor {
			call.Charges[i].Cost = 0
		}
	}
	return &call
}
