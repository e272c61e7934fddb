package ledger

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

var errOutdated = fmt.Errorf("%w: its sender has given up on the call", cluster.ErrNotKept)

// check decides a call that asks for units, or for whether there are some. It charges only the first attempt.
func (d *draft) check() error {
	state := d.ticketState()
	if !d.isReconciled() {
		d.m.noteUse(d.now, d.stamp.Scope)
	}
	switch {
	case state.isOver() && !d.isReconciled():
		// The check was delayed, and its void or the next call of its slot has overtaken it.
		return errOutdated
	case state.isOver(), state == ticketApplied:
		// The answer was lost, and the node or its share sends the call again.
		return d.retry()
	}
	if earlier, found := d.findEarlier(); found || state == ticketRepeat {
		return d.repeat(earlier)
	}
	return d.firstAttempt()
}

// firstAttempt decides a check of which the book has no earlier attempt.
func (d *draft) firstAttempt() error {
	attempt := limiter.FirstAttempt
	if d.ticket() == (limiter.Ticket{}) && !d.hasID() {
		attempt = limiter.AnonymousAttempt
	}

	// The time of a share's check selects its periods, so the chronologies say what the table is charged.
	// For any other check the table decides first, and the chronologies follow.
	call := d.tableCall()
	if d.isReconciled() {
		call.Charges = d.enterReconciled()
	}
	if err := d.askTable(&call, attempt); err != nil {
		return err
	}

	// A late Occupy can be charged although it gets no slot.
	tookUnits := slices.ContainsFunc(d.limits, func(c limiter.DurableChange) bool { return c.Units > 0 })
	mayCharge := call.Op.Properties().Charges
	admitted := d.admitted()
	isNewCharge := mayCharge && admitted && !d.results[0].Repeated
	d.charged = isNewCharge || (mayCharge && tookUnits)
	onlyReceipt := call.Op == limiter.Peek && d.stamp.Recorded && admitted
	switch {
	case !d.charged && !onlyReceipt:
		d.rows = d.rows[:0] // the check changes no usage
	case !d.isReconciled():
		d.enterDecided()
	}
	d.save()

	switch {
	case d.charged:
		var buf [4]charge
		charges := d.appendCharges(buf[:0])
		d.setTicket(ticketApplied, charges)
		d.setCallID()
		d.openReceipt(charges)
	case mayCharge && admitted:
		d.setTicket(ticketRepeat, nil) // the table knew the call, and a probe must find it too
	case onlyReceipt:
		d.openReceipt(d.appendCharges(nil)) // its period is not final until it is settled
	}
	return nil
}

// enterDecided enters the check that the table has just admitted. The chronologies divide its cost as the table has.
func (d *draft) enterDecided() {
	for cascade := range d.cascades {
		var units int64
		for _, i := range cascade {
			d.loadOpenRow(i)
			units += d.limits[i].Units
		}
		d.enterCheck(cascade, units)
	}
}

// enterReconciled enters a check that a share has admitted. It returns the charges for the table, whose
// durable costs are what the open periods gain.
func (d *draft) enterReconciled() []limiter.Charge {
	charges := slices.Clone(d.call.Charges)
	for cascade := range d.cascades {
		for _, i := range cascade {
			d.loadRowOfCheck(i, nil)
		}
		d.enterCheck(cascade, charges[cascade[0]].Cost)

		for _, i := range cascade {
			charges[i].Cost = 0
			if r := &d.rows[i]; r.state == rowOpen {
				charges[i].Cost = r.change()
			}
		}
	}
	return charges
}

// retry answers a node that sends a charged call again. For its caller, this is the first answer.
func (d *draft) retry() error {
	err := d.run(d.tableCall(), limiter.RepeatedAttempt)
	d.clearRepeated()
	intentMayHaveCharged := d.call.Recheck && d.stamp.Intent.DueAt != 0
	if intentMayHaveCharged {
		d.denyExcess()
	}
	return err
}

// denyExcess denies a confirmation that its intent has charged beyond a limit, while its node was
// stalled and its hold had lapsed. The node then voids the request.
func (d *draft) denyExcess() {
	for i := range d.durableCharges {
		if r := &d.results[i]; d.isOverdrawn(i) {
			r.Allowed = false
			r.RetryAfter = r.ResetAfter
		}
	}
	d.spreadDenials()
}

// isOverdrawn reports whether the call's limit i is a hard one that is above its count.
func (d *draft) isOverdrawn(i int) bool {
	for _, cascade := range d.call.SpillCascades() {
		if !slices.Contains(cascade, i) {
			continue
		}
		// A spent allowance or a debt of credits matters only to a call that was charged there.
		own, _ := findCharge(d.ticketCharges(), d.call.Charges[i].Tag)
		if own.units == 0 {
			return false
		}
	}
	l := d.call.Charges[i].Limit
	return d.limits[i].Used > l.Count && !l.Soft
}

// spreadDenials makes all limits of a cascade deny if one does, because its first stands for them in a decision.
func (d *draft) spreadDenials() {
	for _, cascade := range d.call.SpillCascades() {
		denies := func(i int) bool { return !d.results[i].Allowed }
		if !slices.ContainsFunc(cascade, denies) {
			continue
		}
		for _, i := range cascade {
			d.results[i].Allowed = false
			d.results[i].RetryAfter = d.results[cascade[0]].ResetAfter
		}
	}
}

func (d *draft) clearRepeated() {
	for i := range d.results {
		d.results[i].Repeated = false
	}
}

// earlierCall is what the book knows of a charged check that the call repeats. Either entry may be absent.
type earlierCall struct {
	id      callID
	receipt receipt
}

func (e *earlierCall) exists() bool { return e.id.Exists() || e.receipt.exists() }

func (d *draft) findEarlier() (earlier earlierCall, found bool) {
	// Even without an ID, a check that was delayed can find its receipt: a share has admitted it
	// meanwhile, and its settlement has charged it.
	anonymous := !d.hasID() && d.stamp.Ticket == limiter.Ticket{}
	if anonymous && !d.isReconciled() {
		return earlier, false
	}
	earlier = earlierCall{d.findCallID(), d.findReceipt()}
	return earlier, earlier.exists()
}

// repeat answers a caller that sends a charged check again.
func (d *draft) repeat(earlier earlierCall) error {
	alreadyAdmitted := d.call.Op.Properties().Confirms
	if earlier.id.Exists() && !alreadyAdmitted && !earlier.id.matches(d.call) {
		return d.refuseReusedID()
	}
	if err := d.run(d.tableCall(), limiter.RepeatedAttempt); err != nil {
		return err
	}
	if !d.admitted() {
		return nil
	}
	if d.hasReceipt() && earlier.exists() {
		d.pointAtFirstReceipt(earlier)
	}

	// The node's retry of a repeat is counted already.
	if d.call.Op.Properties().Charges && d.ticketState() == ticketNew {
		d.countRepeat(earlier)
	}
	return nil
}

// pointAtFirstReceipt makes the results of a repeat name the receipt of the first attempt.
func (d *draft) pointAtFirstReceipt(earlier earlierCall) {
	first := earlier.id.receipt()
	if earlier.receipt.exists() {
		first = uint32(earlier.receipt.lo)
	}
	offset := int32(first - uint32(d.call.Receipt.Lo))
	for i := range d.results {
		d.results[i].ReceiptOffset = offset
	}
}

// countRepeat records that another attempt relies on the charge, so that a void of the first leaves it.
func (d *draft) countRepeat(earlier earlierCall) {
	if earlier.id.Exists() {
		earlier.id.repeats++
		d.set(earlier.id.Key, earlier.id.value())
	} else {
		earlier.receipt.flags |= receiptRepeated
		if d.isReconciled() {
			earlier.receipt.flags &^= receiptAwaitsCheck
		}
		d.setReceipt(earlier.receipt)
	}
	d.setTicket(ticketRepeat, nil)
}

// refuseReusedID answers a call whose ID belongs to a different one; see [limiter.CallID].
func (d *draft) refuseReusedID() error {
	if d.call.Op == limiter.Peek {
		return d.peek()
	}
	err := d.acknowledge()
	d.denyPermanently()
	return err
}

func (d *draft) denyPermanently() {
	for i := range d.results {
		d.results[i].Allowed = false
		d.results[i].RetryAfter = limiter.Never
	}
}
