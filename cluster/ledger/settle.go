package ledger

import (
	"cmp"
	"slices"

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
	case r.isSettled():
		return d.acknowledge()
	case r.exists():
		// This is the usual case. In the others, the reason why the entry is missing decides.
	case d.receiptMayBeDropped():
		return limiter.ErrFull // nothing says any more whether it was settled
	case fromCaller && d.hadReceipt():
		return d.acknowledgeUnknown()
	case d.hadReceipt() || d.backupHadReceipt():
		return d.acknowledge() // it was settled, and its entry was then deleted
	default:
		// An earlier release or a share has decided the check.
		var settled bool
		r.charges, settled = d.findMarkedReceipt()
		if settled {
			return d.acknowledge()
		}
	}

	if err := d.applySettlement(r); err != nil {
		return err
	}
	needsTicket := fromCaller || d.stamp.Intent.Calls != ""
	if needsTicket && state == ticketNew {
		d.setTicket(ticketApplied, nil)
	}
	return nil
}

// applySettlement corrects the counts and closes the receipt. r has what the book knows of the check, which may be nothing.
func (d *draft) applySettlement(r receipt) error {
	// The settlement of a share's check can overtake the check. It then charges for both, and the
	// receipt's entry makes the check a repeat.
	checkIsUnknown := !r.exists() && len(r.charges) == 0
	overtakes := checkIsUnknown && len(d.stamp.Estimates) == len(d.call.Charges)

	d.stamp.Scope = cmp.Or(r.scope, d.stamp.Scope) // the policy may have been reset since the check
	d.stamp.Tier = r.tier
	if d.settlesShareCheck() {
		// A share dates a check from when it has given up on the owner, which can be in the next period. The
		// receipt keeps only that period from being final, so the check must stay there.
		d.stamp.CheckedAt = max(d.stamp.CheckedAt, r.checkedAt)
	}
	var voided []voidedCost
	for cascade := range d.cascades {
		voided = append(voided, d.settleCascade(cascade, r.charges, overtakes)...)
	}
	if err := d.runChanges(*d.call); err != nil {
		return err
	}
	d.addVoided(voided) // not before, because a handoff can make the table refuse the call

	var buf [4]charge
	corrections := d.appendCorrections(buf[:0])
	d.closeReceipt(r, corrections, overtakes)
	return nil
}

// settleCascade enters the settlement in the rows of a cascade. charges are those of the check.
// It returns the costs that need a tombstone, because the check has been moved out of their periods.
func (d *draft) settleCascade(cascade limiter.SpillCascade, charges []charge, overtakes bool) (voided []voidedCost) {
	for _, i := range cascade {
		d.loadRowOfCheck(i, charges)
	}
	switch {
	case overtakes:
		charges = d.enterEstimate(cascade, d.stamp.Estimates[cascade[0]])
	case slices.ContainsFunc(cascade, d.isMisplaced):
		charges, voided = d.moveCheck(cascade, charges)
	}
	difference := d.call.Charges[cascade[0]].Cost - d.call.Charged
	d.enterSettlement(cascade, charges, difference)

	if len(charges) == 0 && difference < 0 {
		// Only a recorded estimate is refunded, but a restore may still bring this one.
		d.rows[cascade[0]].charge.units = difference
	}
	return voided
}

// isMisplaced reports whether a share has admitted the check, and a delayed attempt has charged a later
// period of the call's limit i. The void of that attempt will leave a settled receipt alone.
func (d *draft) isMisplaced(i int) bool {
	return d.settlesShareCheck() && d.rows[i].state == rowOpen && !d.inPeriodOfCheck(&d.call.Charges[i])
}

// moveCheck takes a misplaced check out of the period that it was charged to, and enters it in that of its
// time. It returns the new charges, and the costs that need a tombstone.
func (d *draft) moveCheck(cascade limiter.SpillCascade, charges []charge) (moved []charge, voided []voidedCost) {
	estimate := d.chargedTo(cascade, charges)
	d.giveBack(cascade, charges, estimate)
	if d.lastExportedTicket() > d.now.Wall {
		voided = d.voidedCosts(cascade, estimate) // a backup may have it in the wrong period
	}
	for _, i := range cascade {
		if !d.isMisplaced(i) {
			continue
		}
		// The row of the wrong period must be saved too. The new row must not reuse the memory of its steps.
		d.rows = append(d.rows, d.rows[i])
		d.rows[i] = row{}
		d.loadRowOfCheck(i, nil)
	}
	return d.enterEstimate(cascade, estimate), voided
}

// enterEstimate enters the check of a settlement, and returns its charges. They are no part of the corrections.
func (d *draft) enterEstimate(cascade limiter.SpillCascade, estimate int64) []charge {
	d.takeCharges(cascade) // discards what moveCheck has given back
	d.enterCheck(cascade, estimate)
	return d.takeCharges(cascade)
}

// takeCharges returns what the call has entered in the rows of a cascade so far, and starts them anew.
func (d *draft) takeCharges(cascade limiter.SpillCascade) (charges []charge) {
	for _, i := range cascade {
		c := &d.rows[i].charge
		charges = append(charges, *c)
		*c = noCharge(c.tag)
	}
	return charges
}

// appendCorrections appends what the settlement has added to each chronology.
func (d *draft) appendCorrections(corrections []charge) []charge {
	for i := range d.durableCharges {
		if r := &d.rows[i]; r.state != rowDiscarded {
			corrections = append(corrections, newCorrection(r.charge.tag, r.charge.units+r.charge.spilled))
		}
	}
	return corrections
}
