package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// adjustmentLife is how long the ID of an adjustment lasts: a day, with a margin for the clocks of later owners.
const adjustmentLife = int64(timing.RememberCall)

// adjustmentValue returns the entry of the ID of an adjustment that is applied now.
func adjustmentValue(a *limiter.Adjustment, now int64) Value {
	return Value{End: now + adjustmentLife, Units: storedDigest(a)}
}

// isSameAdjustment reports whether the entry of an ID has the costs of a.
func isSameAdjustment(id Value, a *limiter.Adjustment) bool { return id.Units == storedDigest(a) }

// storedDigest shortens the digest of a's costs, because Units must not be negative.
func storedDigest(a *limiter.Adjustment) int64 { return int64(a.Digest >> 2) }

// AdjustsOrdinary reports whether call is an adjustment that changes a limit which is not durable.
func AdjustsOrdinary(call *limiter.Call) bool {
	if call.Op != limiter.Adjust || call.Stamp == nil || call.Stamp.Adjustment == nil {
		return false
	}
	for i, units := range call.Stamp.Adjustment.Units {
		if units != 0 && !IsDurable(call.Charges[i]) {
			return true
		}
	}
	return false
}

// decideAdjustment is the rest of Decide for an Adjust.
func (d *draft) decideAdjustment() (*Pending, error) {
	switch a := d.stamp.Adjustment; {
	case a == nil:
		return nil, &limiter.CallError{Field: "op", Detail: "only a node can make an adjustment: use Node.Adjust"}
	case a.Transfer != nil:
		return d.decideTransfer(a.Transfer)
	case a.Survey:
		return nil, d.survey()
	}
	if err := d.adjust(); err != nil {
		return nil, err
	}
	d.recordEvents()
	pending := d.conclude()

	// A rollback could not restore the ordinary counters, so their adjustment must keep its ID and ticket.
	pending.final = AdjustsOrdinary(d.call)
	return pending, nil
}

// adjust applies the first attempt of an adjustment, and answers the others.
func (d *draft) adjust() error {
	switch state := d.ticketState(); {
	case state.isOver():
		return errOutdated
	case state == ticketApplied:
		return d.fillResults(false) // for the caller, this is the first answer
	}
	if earlier := d.live(adjustmentKey(d.call)); earlier.Exists() {
		// The caller has repeated the adjustment, or has used its ID for a different one.
		err := d.fillResults(true)
		if !isSameAdjustment(earlier, d.stamp.Adjustment) {
			d.denyPermanently()
		}
		return err
	}

	if d.hasID() && !d.hasRoomForAdjustment() {
		return limiter.ErrFull
	}
	d.m.noteUse(d.now, d.stamp.Scope)
	if err := d.applyAdjustment(); err != nil {
		return err
	}
	d.setTicket(ticketApplied, nil)
	if d.hasID() {
		d.set(adjustmentKey(d.call), adjustmentValue(d.stamp.Adjustment, d.now.Wall))
	}
	return nil
}

// hasRoomForAdjustment reports whether another ID fits. Additions may take only half of the room, because
// anyone who may check can make them, and must not keep an admin from subtracting.
func (d *draft) hasRoomForAdjustment() bool {
	inNode := 2 * d.m.options.MaxCalls
	inPartition := maxPartitionCalls
	subtracts := slices.Min(d.stamp.Adjustment.Units) < 0
	if subtracts {
		inNode *= 2
		inPartition *= 2
	}
	return d.m.adjustments < inNode && d.h.adjustments < inPartition
}

func (d *draft) applyAdjustment() error {
	a := d.stamp.Adjustment
	d.call = d.withBillingDays()

	// This reads the counters from the table, which has more if the limit has only just become durable.
	if err := d.fillResults(false); err != nil {
		return err
	}
	for cascade := range d.cascades {
		d.enterAdjustment(cascade, a.Units[cascade[0]])
	}
	for i, units := range a.Units {
		d.limits[i].Units = units // runChanges replaces those of durable limits
	}

	call := *d.call
	call.Quiet = a.Guessed != 0 // the key's next check reports the thresholds of its real count
	switch {
	case !AdjustsOrdinary(&call):
		call.ID = limiter.CallID{}
	case !d.hasID():
		// Ordinary counters reach the replicas before the record does. If the owner fails between the two,
		// only an ID in the table keeps its successor from changing them again.
		call.ID = d.ticketAsCallID()
	}
	return d.runChanges(call)
}

func (d *draft) enterAdjustment(cascade limiter.SpillCascade, units int64) {
	for _, i := range cascade {
		r := d.loadOpenRow(i)
		if r.hasLimit() {
			continue
		}
		r.setLimit(d.call.Charges[i].Limit)
		countIsGuessed := d.stamp.Adjustment.Guessed&(1<<i) != 0
		if countIsGuessed {
			r.markGuessed()
		}
	}
	if units > 0 {
		d.spendLast(cascade, units)
	} else if units < 0 {
		d.subtract(cascade, -units)
	}
}

// fillResults fills the results of an adjustment without changing anything.
func (d *draft) fillResults(repeated bool) error {
	call := *d.call
	call.ID = limiter.CallID{}
	call.Quiet = true
	err := d.m.options.Table.DoPinned(d.now, &call, d.results, limiter.AnonymousAttempt, d.limits)
	for i := range d.results {
		d.results[i].Repeated = repeated
	}
	return err
}

// survey answers as limiter.Adjustment.Survey describes.
func (d *draft) survey() error {
	knowsID := d.live(adjustmentKey(d.call)).Exists()
	if err := d.fillResults(knowsID); err != nil {
		return err
	}
	for i := range d.results {
		r := &d.results[i]
		inUse := r.ResetAfter > 0
		r.Allowed = inUse
		r.Limit = limiter.UnknownCount
	}
	for i, c := range d.durableCharges {
		r := &d.results[i]
		if !r.Allowed {
			r.Allowed = slices.ContainsFunc(d.periods(c), UsagePeriod.wasCharged)
		}
		if p, found := d.lastKnownLimit(c); found {
			r.Limit = p.Count
		}
	}
	return nil
}
