package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// A call that changes usage loads a row for each durable limit, changes their chronologies (billing.go), and
// saves them. The counters follow from the chronologies.

// row is the period of one limit that a call changes. Its Used is the usage before the call.
type row struct {
	periodInfo
	chronology
	// limit is the index of the call's charge.
	limit int
	state rowState
	// charge has the period, and what the call has added to its steps or removed from them.
	charge charge
	// wasListed is set if an open period's chronology was in the usage entry, for want of a counter.
	wasListed bool
	// earlierCheck is the lastCheck of the chronology before the call.
	earlierCheck int64
}

type rowState uint8

const (
	// rowDiscarded is not saved, because the limit is not durable, or a reset has erased the call's check.
	rowDiscarded rowState = iota
	rowOpen
	rowClosed
)

// newRow returns the row of the call's limit i, emptied. It keeps the memory of an earlier call's steps.
func (d *draft) newRow(i int) *row {
	if len(d.rows) == 0 {
		n := len(d.call.Charges)
		d.rows = slices.Grow(d.rows, n)[:n]
		for j := range d.rows {
			d.rows[j].state = rowDiscarded
		}
	}
	r := &d.rows[i]
	*r = row{limit: i, chronology: chronology{steps: r.steps[:0]}, charge: noCharge(d.call.Charges[i].Tag)}
	return r
}

// loadOpenRow loads the current period of the call's limit i. The table may have charged the call already.
func (d *draft) loadOpenRow(i int) *row {
	c := &d.call.Charges[i]
	inTable := &d.limits[i]
	end := inTable.End
	used := inTable.Used - inTable.Units
	if end <= d.now.Wall {
		end = periodEnd(c.Limit, d.now.Wall)
		used = 0
	}

	r := d.newRow(i)
	r.state = rowOpen
	r.charge.end = end
	r.charge.resetAt = d.lastReset(c).at
	if counter := d.counter(c); counter.End == end {
		r.periodInfo = d.periodInfoFor(c, counter)
	} else {
		r.periodInfo, r.wasListed = d.infoOfUnusedPeriod(c, end)
	}
	r.Used = used
	r.loadChronology(c.Limit)
	return r
}

// infoOfUnusedPeriod returns the periodInfo of a period without usage, and whether it has a chronology nevertheless.
func (d *draft) infoOfUnusedPeriod(c *limiter.Charge, end int64) (info periodInfo, hasChronology bool) {
	info = d.newPeriodInfo(c, Value{End: end})
	for _, p := range d.periods(c) {
		switch {
		case p.End < end && p.Used > 0:
			info.Start = max(info.Start, p.End) // after a change of the billing day, that is later than the calendar says
		case p.End == end && p.stored.exists():
			// Unlike a counter, the usage entry outlasts a reset of the whole policy.
			t := p.readChronology(nil)
			isSinceReset := uint64(t.latest()) >= d.stamp.Scope.Generation // both are in Unix ms
			if isSinceReset {
				info.UsagePeriod = p
				info.resetAt = 0
				hasChronology = true
			}
		}
	}
	return info, hasChronology
}

// loadRowOfCheck loads the period in which the call's check counts. charges are those of the check, as far
// as the book has them.
func (d *draft) loadRowOfCheck(i int, charges []charge) {
	c := &d.call.Charges[i]
	earlier, found := findCharge(charges, c.Tag)
	switch {
	case found && d.stillCounts(i, earlier), !found && d.inPeriodOfCheck(c):
		d.loadOpenRow(i)
	case found:
		d.loadClosedRow(i, earlier)
	default:
		d.loadClosedRow(i, d.unrecordedCharge(c))
	}
}

// loadClosedRow loads the period of a charge that is not part of the current count.
func (d *draft) loadClosedRow(i int, earlier charge) {
	c := &d.call.Charges[i]
	r := d.newRow(i)

	// An earlier owner whose clock was ahead may have opened the next period already.
	nextPeriod := d.get(c.ID(d.call.Subject)).End > earlier.end && c.Limit.Align != limiter.AlignFirst
	closed := earlier.end != 0 && (earlier.end <= d.now.Wall || nextPeriod)
	periods := d.periods(c)
	if !closed || !d.keepsUsage() || d.wasErased(earlier, periods) {
		return // the row stays discarded
	}

	r.state = rowClosed
	r.charge.end = earlier.end
	r.charge.resetAt = earlier.resetAt
	isUsedPeriod := func(p UsagePeriod) bool { return p.End == earlier.end && p.Used > 0 }
	if j := slices.IndexFunc(periods, isUsedPeriod); j >= 0 {
		r.UsagePeriod = periods[j]
	} else {
		r.periodInfo, _ = d.infoOfUnusedPeriod(c, earlier.end)
	}
	r.loadChronology(c.Limit)
	if r.lacksChronology() {
		// The times of its checks are not known, so a late one must not pass for the latest.
		r.lastCheck = milliseconds(r.End)
		r.steps[0].until = r.lastCheck
		r.earlierCheck = r.lastCheck
	}
}

func (r *row) loadChronology(l *limiter.Limit) {
	r.chronology = r.readChronology(r.steps)
	r.earlierCheck = r.lastCheck
	if r.lacksChronology() {
		// Only the call says whether a late check should push this usage to the next limit.
		r.steps[0].spills = l.SpillTo != "" && !l.Soft && r.Used <= r.Count
	}
}

// change returns what the call adds to the row's counter.
func (r *row) change() int64 { return r.totals().used() - min(r.Used, maxUnits) }

// runChanges has the table apply the changes of the open rows, and saves all rows.
func (d *draft) runChanges(call limiter.Call) error {
	for i := range d.rows {
		if r := &d.rows[i]; r.state == rowOpen {
			d.limits[r.limit].Units = r.change()
		}
	}
	return d.run(call, limiter.FirstAttempt)
}

// save adds to the record what the table has made of the call's counters, and the rows if it has some.
func (d *draft) save() {
	for i, c := range d.durableCharges {
		r := d.openRow(i)
		if r != nil {
			d.noteTier(r)
			r.setChronology(&r.chronology)
		}
		d.setCounter(c, d.limits[i], r)

		hasCounter := d.limits[i].End != 0
		switch {
		case r == nil:
		case !hasCounter && r.outlastsCounter(c.Limit):
			d.listChronology(c, r.UsagePeriod)
		case r.wasListed:
			// The counter has the chronology now, or none is needed, so the usage entry must lose its copy.
			r.stored = storedChronology{}
			d.listChronology(c, r.UsagePeriod)
		}
	}
	for i := range d.rows {
		if r := &d.rows[i]; r.state == rowClosed {
			d.noteTier(r)
			d.saveClosed(r)
		}
	}
}

// openRow returns the row to save with the counter of the call's limit i, or nil.
func (d *draft) openRow(i int) *row {
	if !d.keepsUsage() {
		return nil
	}

	// It is at index i, unless a settlement has moved the check out of it.
	for j := i; j < len(d.rows); j++ {
		if r := &d.rows[j]; r.limit == i && r.state == rowOpen {
			return r
		}
	}
	return nil
}

// outlastsCounter reports whether the chronology is needed although the period has no usage. Checks alone
// do not cause that, because invented keys would then take memory without taking room in the table.
func (r *row) outlastsCounter(l *limiter.Limit) bool {
	if l.Align == limiter.AlignFirst && r.Used == 0 {
		return false // no call has opened the period, so its end is arbitrary
	}
	return r.subtractedUntil(never) > 0 || r.totals().spilled > 0
}

// listChronology puts an open period, with its chronology but without its usage, in c's usage entry.
func (d *draft) listChronology(c *limiter.Charge, p UsagePeriod) {
	u := d.usage(c)
	p.Used = 0
	u.replace(p)
	if p.End == never && !p.stored.exists() && u.key == "" {
		u.periods = nil // it would stay forever
	}
	d.setUsage(c, u)
}

// saveClosed writes a closed period to its counter, if no later period has opened, and otherwise to the usage entry.
func (d *draft) saveClosed(r *row) {
	c := &d.call.Charges[r.limit]
	wasEmpty := r.Used == 0 && !r.stored.exists()
	if wasEmpty && r.change() == 0 && !r.outlastsCounter(c.Limit) {
		return
	}
	p := r.UsagePeriod
	p.Used += r.change()
	p.setChronology(&r.chronology)

	key := c.ID(d.call.Subject)
	counter := d.get(key)
	inCounter := counter.End == p.End
	if inCounter {
		info, hasInfo := periodInfoOf(counter)
		info.UsagePeriod = p
		counter.Units = p.Used
		if hasInfo {
			counter = counter.withPeriodInfo(info)
		}
		d.set(key, counter)
	}

	// An ended counter without usage is swept at once, but a late call may still need its chronology.
	staysInCounter := inCounter && (p.Used > 0 || !r.outlastsCounter(c.Limit))

	// After a restore or a merge, the period can be in both places.
	u := d.usage(c)
	i, found := u.find(p.End)
	alsoListed := found && u.periods[i].hasFigures()
	if !staysInCounter || alsoListed {
		u.replace(p)
		u.key = cmp.Or(d.stamp.Key, u.key)
		d.setUsage(c, u)
	}
}
