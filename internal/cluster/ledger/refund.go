package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// refund takes back a check whose caller was not admitted.
//
// With the check's ticket it is a void: the sender need not know whether the check has arrived. It is
// taken back if it has, and refused if it still does. Without a ticket, the sender has seen the charge.
func (d *draft) refund() error {
	state := d.ticketState()
	isVoid := d.stamp.Ticket != durable.Ticket{}
	if state == ticketOutdated {
		return d.acknowledge()
	}
	earlier := earlierCall{d.findCallID(), d.findReceipt()}
	due := !isVoid || state == ticketApplied

	var err error
	if due && !d.callerReliesOn(earlier) {
		err = d.takeBackCheck(earlier, isVoid)
	} else {
		err = d.acknowledge()
	}
	if err == nil {
		d.setTicket(ticketOutdated, nil)
	}
	return err
}

// callerReliesOn reports whether another attempt of a check may have been admitted on the strength of its charge.
func (d *draft) callerReliesOn(earlier earlierCall) bool {
	if d.call.ID != (limiter.CallID{}) && (!earlier.id.Exists() || earlier.id.repeated()) {
		return true
	}
	return earlier.receipt.flags&(receiptRepeated|receiptSettled) != 0
}

func (d *draft) takeBackCheck(earlier earlierCall, isVoid bool) error {
	for i, c := range d.durableCharges {
		if !isVoid {
			d.limits[i].Units = -c.Cost
		} else if charged, found := findCharge(d.ticketCharges(), c.Tag); found && d.stillCounts(i, charged) {
			d.limits[i].Units = -charged.units
		}
	}
	if err := d.run(*d.refundCall(d.stamp.CheckedAt), durable.First); err != nil {
		return err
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
			continue
		case limiter.TokenBucket, limiter.LeakyBucket:
			countsFor = c.Limit.RefillTime(c.Cost)
		case limiter.SlidingLog, limiter.SlidingWindow:
			countsFor = c.Limit.Period
		default:
			countsFor = c.Limit.WindowEnd(limiter.At(chargedAt))
		}
		if time.Duration(d.now.Wall-chargedAt) >= countsFor {
			call.Charges[i].Cost = 0
		}
	}
	return &call
}
