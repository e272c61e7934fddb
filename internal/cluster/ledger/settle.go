package ledger

import (
	"cmp"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// settle replaces the estimates of a receipt with the actual costs, once.
func (d *draft) settle() error {
	// The receipt alone prevents a second settlement. The ticket tells a node's retry from a caller's repeat.
	fromCaller := d.call.Purpose == limiter.ForCheck
	state := d.ticketState()
	if fromCaller && state == ticketApplied {
		err := d.acknowledge()
		d.clearRepeated()
		return err
	}
	r := d.findReceipt()
	switch {
	case r.flags&receiptSettled != 0:
		return d.acknowledge()
	case r.exists():
	case d.stamp.CheckedAt <= d.live(droppedKey(d.call.Subject.Lo)).Units:
		return limiter.ErrFull // nothing says any more whether it was settled
	case d.hadReceipt() || d.backupHadReceipt():
		return d.acknowledge()
	default:
		var settled bool
		r.charges, settled = d.findMarkedReceipt()
		if settled {
			return d.acknowledge()
		}
	}

	// The settlement of a share's check can overtake the check. It then charges for both, and the
	// receipt's entry makes the check a repeat.
	overtakes := !r.exists() && len(r.charges) == 0 && len(d.stamp.Estimates) == len(d.call.Charges)
	d.stamp.Scope = cmp.Or(r.scope, d.stamp.Scope) // the policy may have been reset since the check
	differences := d.divideSettlement(make([]int64, 0, 4), r.charges, overtakes)
	corrections := make([]charge, 0, 4)
	var late []lateChange
	for i, c := range d.durableCharges {
		difference := differences[i]
		earlier, found := findCharge(r.charges, c.Tag)
		counts := found && d.stillCounts(i, earlier)
		var units int64
		switch {
		case counts && d.stamp.Estimates != nil && !d.inPeriodOfCheck(c):
			// A share admitted the check, and a delayed attempt has charged the next period. Its void
			// will leave a settled receipt alone.
			d.limits[i].Units = -earlier.units
			late = append(late, lateChange{c, d.lateCharge(c), max(earlier.units+difference, 0), difference})
			continue
		case found:
			difference = max(difference, -earlier.units)
			units = difference
		case overtakes:
			units = max(d.stamp.Estimates[i]+difference, 0)
		default:
			units = max(difference, 0) // only a recorded estimate is refunded
		}
		if !found {
			earlier = d.lateCharge(c)
			counts = d.inPeriodOfCheck(c)
		}
		if !counts {
			late = append(late, lateChange{c, earlier, units, difference})
			continue
		}
		d.limits[i].Units = units
		corrections = append(corrections, charge{tag: c.Tag, units: difference})
	}
	if err := d.run(*d.call, durable.First); err != nil {
		return err
	}
	for _, l := range late {
		if d.addToClosed(l.of, l.earlier, l.units) {
			corrections = append(corrections, charge{tag: l.of.Tag, units: l.difference})
		}
	}
	d.closeReceipt(r, corrections)
	needsTicket := fromCaller || d.stamp.Intent.Calls != ""
	if needsTicket && state == ticketNew {
		d.setTicket(ticketApplied, nil)
	}
	return nil
}

// lateChange is one limit's part of a settlement whose period has ended or was reset.
type lateChange struct {
	of      *limiter.Charge
	earlier charge
	// units is what to add, and difference the actual cost less the estimate.
	units, difference int64
}
