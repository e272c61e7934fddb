package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A transfer moves the usage of open periods from a source to a destination, which may have another owner. Each
// of the two keeps a running total for the source's period: of what it has released, or has received. A step
// names the total to reach, and applies only the difference. See "Spellings of a key" in design/ledger.md.

// Offer is what the source of a transfer has of one durable limit.
type Offer struct {
	Period limiter.SourcePeriod
	// Total is the usage to move, including what was released before.
	Total int64
	// Count and Anchor are those that last applied. Count is limiter.UnknownCount if none has.
	Count, Anchor int64
	// Partial is set if the source keeps the estimates of open receipts, which their settlements will correct.
	Partial bool
}

// result packs o into the fields of a result, which is all that an owner can answer.
func (o *Offer) result(source limiter.Source) limiter.Result {
	return limiter.Result{
		Source: source, Allowed: !o.Partial, Limit: o.Count, Remaining: o.Total, Excess: o.Anchor,
		ResetAfter: time.Duration(o.Period.End), NextUnit: time.Duration(o.Period.ResetAt),
	}
}

// OfferOf unpacks the result that a limiter.TransferOffer has for a durable limit.
func OfferOf(r *limiter.Result) Offer {
	return Offer{
		Partial: !r.Allowed, Count: r.Limit, Total: r.Remaining, Anchor: r.Excess,
		Period: limiter.SourcePeriod{End: int64(r.ResetAfter), ResetAt: int64(r.NextUnit)},
	}
}

// transferTotal is the decoded entry of a running total. The entry has the units in Units.
type transferTotal struct {
	units int64
	// subtractedAt is the time of the source's latest release in its chronology. It is 0 at a destination.
	subtractedAt int64
	// scope, tag and algorithm are those of the counter.
	scope     limiter.CounterScope
	tag       uint64
	algorithm limiter.Algorithm
	// end is that of the source's period, or that of the destination's if it is later.
	end int64
	// unrestored is the part of a destination's total that it has received itself, and that no restored
	// count has had (restoretransfer.go).
	unrestored struct{ from, units int64 }
}

func transferTotalOf(v Value) transferTotal {
	f := fields{v.Extra}
	t := transferTotal{units: v.Units, subtractedAt: int64(f.next())}
	t.scope = limiter.CounterScope{Policy: f.next(), Generation: f.next()} // where a counter has it
	t.tag = f.next()
	t.algorithm = limiter.Algorithm(f.next())
	t.end = int64(f.next())
	t.unrestored.from = int64(f.next())
	t.unrestored.units = int64(f.next())
	return t
}

// value returns an entry that never expires. The sweep deletes it with its period, which a restore can still change.
func (t transferTotal) value() Value {
	b := appendFields(nil, uint64(t.subtractedAt), t.scope.Policy, t.scope.Generation, t.tag, uint64(t.algorithm))
	b = appendFields(b, uint64(t.end), uint64(t.unrestored.from), uint64(t.unrestored.units))
	return Value{End: never, Units: t.units, Extra: string(b)}
}

func (t transferTotal) isOfSource() bool { return t.subtractedAt != 0 }

// hasStepIn reports whether a chronology has a step for the latest release of a source's total.
func (t transferTotal) hasStepIn(in *chronology) bool {
	return slices.ContainsFunc(in.steps, func(s step) bool { return s.isSubtraction() && s.until == t.subtractedAt })
}

func (t transferTotal) mayBeInSummaryOf(in *chronology) bool {
	return in.summary.subtracted > 0 && t.subtractedAt <= in.summary.until
}

// newTotal returns a total of c's counter.
func (d *draft) newTotal(c *limiter.Charge, units, end int64) transferTotal {
	return transferTotal{units: units, scope: d.stamp.Scope, tag: c.Tag, algorithm: c.Limit.Algorithm, end: end}
}

// decideTransfer is the rest of Decide for a step of a transfer.
func (d *draft) decideTransfer(t *limiter.Transfer) (*Pending, error) {
	var err error
	switch t.Step {
	case limiter.TransferOffer:
		return nil, d.offer(t)
	case limiter.TransferReceive:
		err = d.receive(t)
	case limiter.TransferRelease:
		err = d.release(t)
	}
	if err != nil {
		return nil, err
	}

	// Another node's transfer may rely on the totals at once, so this record must not be rolled back.
	pending := d.conclude()
	pending.final = true
	return pending, nil
}

// offer answers for the durable limits as [OfferOf] reads it, and for the others as a peek does.
func (d *draft) offer(t *limiter.Transfer) error {
	if err := d.fillResults(false); err != nil {
		return err
	}
	for i, c := range d.durableCharges {
		p := d.offeredPeriod(i)
		o := Offer{Period: limiter.SourcePeriod{End: p.End, ResetAt: d.lastReset(c).at}, Count: limiter.UnknownCount}
		if last, found := d.lastKnownLimit(c); found {
			o.Count = last.Count
			o.Anchor = last.Anchor
		}

		var estimated int64
		estimated, o.Partial = d.estimatedIn(c, p.End)
		steps := p.readChronology(nil)
		o.Total = d.released(transferKey(d.call.Subject, c.Tag, t.Pair, o.Period), &steps) + max(p.Used-estimated, 0)
		d.results[i] = o.result(d.results[i].Source)
	}
	return nil
}

// offeredPeriod returns the open period of the call's limit i, or the zero value.
func (d *draft) offeredPeriod(i int) UsagePeriod {
	c := &d.call.Charges[i]
	if d.limits[i].End > d.now.Wall {
		p := d.loadOpenRow(i).UsagePeriod
		d.rows = d.rows[:0]
		return p
	}

	// A period whose usage was all released has no counter. Its total still matters to a destination that
	// was restored from a backup, and lacks those units.
	for _, p := range d.periods(c) {
		if p.End > d.now.Wall && p.stored.hasSteps() {
			p.Used = 0
			return p
		}
	}
	return UsagePeriod{}
}

// estimatedIn returns what the open receipts have charged to a period of c, and whether there are any.
func (d *draft) estimatedIn(c *limiter.Charge, end int64) (units int64, found bool) {
	for key, value := range d.h.entries.all {
		if key.Subject.Lo != d.call.Subject.Lo || !isOpenReceipt(key, value) {
			continue
		}
		settleBy := min(value.End, receiptCheckedAt(value)+receiptLife+repeatWindow)
		estimate, isCharged := findCharge(receiptOf(key, value).charges, c.Tag)
		if isCharged && settleBy > d.now.Wall && estimate.end > d.now.Wall {
			found = true
			if estimate.end == end {
				units += estimate.units
			}
		}
	}
	return units, found
}

// released returns how many units the chronology of a source has released.
//
// A merge takes the higher of two totals, but also the higher of two counts. So it can pair a total with a count
// from before that release. Such a count still has the units, and they must not be offered twice.
func (d *draft) released(key Key, t *chronology) int64 {
	total := transferTotalOf(d.get(key))
	if total.mayBeInSummaryOf(t) || total.hasStepIn(t) {
		return total.units
	}
	return 0
}

// receive adds what the destination lacks of the source's totals.
func (d *draft) receive(t *limiter.Transfer) error {
	totals := d.stamp.Adjustment.Units
	missing := make([]int64, len(totals))
	for i, c := range d.durableCharges {
		received := transferTotalOf(d.get(transferKey(d.call.Subject, c.Tag, t.Pair, t.Periods[i])))
		missing[i] = max(totals[i]-received.units, 0)
		if missing[i] > 0 && t.Periods[i].End <= d.now.Wall {
			return errOutdated // the period has ended since the offer, and its usage stays with the source
		}
	}

	d.m.noteUse(d.now, d.stamp.Scope)
	d.call = d.withBillingDays()
	if err := d.fillResults(false); err != nil {
		return err
	}
	var unopened []int
	for i := range d.durableCharges {
		if missing[i] > 0 && d.limits[i].End <= d.now.Wall {
			unopened = append(unopened, i)
		}
	}
	for cascade := range d.cascades {
		if !slices.ContainsFunc(cascade, func(i int) bool { return missing[i] > 0 }) {
			continue
		}
		d.enterAdjustment(cascade, 0)
		for place, i := range slices.Backward(cascade) {
			if missing[i] > 0 {
				d.spendLast(cascade[place:], missing[i])
			}
		}
	}
	if err := d.runTransfer(1); err != nil {
		return err
	}
	for _, i := range unopened {
		d.endPeriodAt(i, t.Periods[i].End)
	}

	for i, c := range d.durableCharges {
		if missing[i] > 0 {
			key := transferKey(d.call.Subject, c.Tag, t.Pair, t.Periods[i])
			total := d.newTotal(c, totals[i], max(t.Periods[i].End, d.limits[i].End))
			total.unrestored.units = transferTotalOf(d.get(key)).unrestored.units + missing[i]
			total.unrestored.from = total.units - total.unrestored.units
			d.set(key, total.value())
		}
	}

	// The ticket has the intent, by which this owner sends the release if the node dies now.
	if d.ticketState() == ticketNew {
		d.setTicket(ticketApplied, nil)
	}
	return nil
}

// endPeriodAt gives the period that a transfer has opened for the call's limit i the end of the source's. The two
// differ if the period began with the key's first call, or before a change of the billing day.
func (d *draft) endPeriodAt(i int, end int64) {
	c := &d.call.Charges[i]
	key := c.ID(d.call.Subject)
	counter := d.get(key)
	if !counter.Exists() || counter.End == end {
		return
	}

	info, hasInfo := periodInfoOf(counter)
	if c.Limit.Align == limiter.AlignFirst {
		info.Start = min(end-int64(c.Limit.Period), info.Start)
	}
	info.End = end
	info.hasKey = false // the next check stores the key for the new end
	counter = counter.withWindow(limiter.Window{Used: counter.Units, End: end})
	if hasInfo {
		counter = counter.withPeriodInfo(info)
	}
	d.setAndPin(key, counter)
}

// release subtracts what the destination has received, and the source still counts.
func (d *draft) release(t *limiter.Transfer) error {
	if err := d.fillResults(false); err != nil {
		return err
	}
	var totals []Entry
	for i, c := range d.durableCharges {
		p := t.Periods[i]
		r := d.loadReleasedRow(i, p)
		if r == nil {
			continue
		}

		key := transferKey(d.call.Subject, c.Tag, t.Pair, p)
		before := d.released(key, &r.chronology)
		units := min(d.stamp.Adjustment.Units[i]-before, r.Used)
		if units <= 0 {
			r.state = rowDiscarded
			continue
		}

		// A restore repeats this subtraction in the count of an older backup, like that of any adjustment.
		r.subtract(units, false, milliseconds(d.now.Wall))
		total := d.newTotal(c, before+units, p.End)
		total.subtractedAt = r.latest()
		totals = append(totals, Entry{key, total.value()})
	}
	if err := d.runTransfer(-1); err != nil {
		return err
	}
	for _, e := range totals {
		d.set(e.Key, e.Value)
	}
	return nil
}

// loadReleasedRow loads the period p of the call's limit i, which may have ended since the offer. It returns nil if
// the counter was reset or emptied meanwhile.
func (d *draft) loadReleasedRow(i int, p limiter.SourcePeriod) *row {
	switch {
	case p.End == 0:
		return nil
	case p.End == d.limits[i].End && p.End > d.now.Wall:
		if d.lastReset(&d.call.Charges[i]).at != p.ResetAt {
			return nil
		}
		return d.loadOpenRow(i)
	}
	d.loadClosedRow(i, charge{end: p.End, resetAt: p.ResetAt})
	if r := &d.rows[i]; r.state == rowClosed {
		return r
	}
	return nil
}

// runTransfer saves the rows, and adds the units of the ordinary limits with the given sign. Those have no running
// total, so only the call's ID in the table keeps a repeat from changing them again.
func (d *draft) runTransfer(sign int64) error {
	for i, c := range d.call.Charges {
		d.limits[i].Units = 0 // runChanges sets those of durable limits
		if isOrdinary(c) {
			d.limits[i].Units = sign * d.stamp.Adjustment.Units[i]
		}
	}
	call := *d.call
	call.Quiet = true // the key's next check reports the thresholds
	if !AdjustsOrdinary(&call) {
		call.ID = limiter.CallID{}
	}
	return d.runChanges(call)
}
