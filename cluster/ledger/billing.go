package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// These methods enter a call in the chronologies of its rows. They work on cascades of limits, and a limit
// without spill_to is a cascade by itself. The first limit's chronology gets the whole cost. Whenever the
// usage that it spills changes, the difference is passed to the rest of the cascade.

// limitIndexes has the numbers from 0. The cascade of a single limit is a slice of it, and so needs no allocation.
var limitIndexes = func() (indexes [limiter.MaxCharges]int) {
	for i := range indexes {
		indexes[i] = i
	}
	return indexes
}()

// cascades yields each durable limit of the call in exactly one cascade.
func (d *draft) cascades(yield func(limiter.SpillCascade) bool) {
	spilling := d.call.SpillCascades()
	for _, cascade := range spilling {
		if !yield(cascade) {
			return
		}
	}
	for i := range d.durableCharges {
		inCascade := slices.ContainsFunc(spilling, func(cascade limiter.SpillCascade) bool { return slices.Contains(cascade, i) })
		if inCascade {
			continue
		}
		if !yield(limitIndexes[i : i+1]) {
			return
		}
	}
}

// isLinked reports whether the first limit of a cascade keeps the usage that it spills in its chronology, so
// that one call's refund can take back what another has spilled. For that, all of its period must spill
// to one period of the next limit. Otherwise each call is divided by itself.
func (d *draft) isLinked(cascade limiter.SpillCascade) bool {
	if len(cascade) < 2 || !d.keepsUsage() {
		return false
	}
	r := &d.rows[cascade[0]]
	next := &d.rows[cascade[1]]
	if r.state == rowDiscarded || d.call.Charges[r.limit].Limit.Align == limiter.AlignFirst {
		return false
	}
	return next.state == rowDiscarded || (next.Start <= r.Start && r.End <= next.End)
}

// planOf returns the call's plan for the first limit of a cascade.
func (d *draft) planOf(cascade limiter.SpillCascade) plan {
	l := d.call.Charges[cascade[0]].Limit
	return plan{count: l.Count, spills: !l.Soft && d.isLinked(cascade)}
}

// checkTime returns the time of the call's check in a chronology. A node whose clock is ahead must not
// make the checks after its own seem earlier.
func (d *draft) checkTime() int64 { return milliseconds(min(d.stamp.CheckedAt, d.now.Wall)) }

// setLimit gives a row the count and the billing day of l.
func (r *row) setLimit(l *limiter.Limit) {
	if r.isGuessed() {
		for i := range r.steps {
			if s := &r.steps[i]; !s.spills {
				s.count = l.Count
			}
		}
	}
	r.applyLimit(l)
}

// lastingLimit returns the limit that the call's check gives to a row. It lacks a raise that ends within the
// period. Otherwise that raise would pay for the earlier excess of those keys that make no call after it.
func (d *draft) lastingLimit(r *row) *limiter.Limit {
	c := &d.call.Charges[r.limit]
	i := slices.IndexFunc(d.stamp.ShortRaises, func(raise limiter.ShortRaise) bool { return raise.Tag == c.Tag })
	if i < 0 {
		return c.Limit
	}
	lasting := *c.Limit
	switch count := d.stamp.ShortRaises[i].Lasting; {
	case count != limiter.UnknownCount:
		lasting.Count = count
	case r.hasLimit():
		lasting.Count = min(r.Count, lasting.Count)
	}
	return &lasting
}

// noteCheck lets the call's check set the limit of a row, unless a later check has.
func (d *draft) noteCheck(r *row) {
	l := d.lastingLimit(r)
	at := d.checkTime()
	winsTie := at == r.lastCheck && l.Count > r.Count
	isLatest := d.isFreshCheck() || at > r.lastCheck || winsTie
	if isLatest && r.state != rowDiscarded {
		r.setLimit(l)
		r.lastCheck = max(r.lastCheck, at)
	}
}

// enterCheck enters the call's check, which costs so many units.
func (d *draft) enterCheck(cascade limiter.SpillCascade, units int64) {
	r := &d.rows[cascade[0]]
	d.noteCheck(r)
	for _, i := range cascade[1:] {
		// A lower tier or a top-up shows although the check may not reach the limit. Other checks cause no write.
		further := &d.rows[i]
		if further.Count != d.lastingLimit(further).Count || further.isGuessed() {
			d.noteCheck(further)
		}
	}

	var s *step
	if d.isFreshCheck() {
		s = r.last(d.planOf(cascade), d.checkTime())
	} else {
		// The check arrives late, so it can push the usage of later checks beyond their count.
		d.limitSpilled(cascade)
		s = r.at(d.planOf(cascade), d.checkTime())
	}
	d.spend(cascade, s, units)
}

// spend adds units to a step of the cascade's first limit, and passes on what that has no room for.
func (d *draft) spend(cascade limiter.SpillCascade, s *step, units int64) {
	r := &d.rows[cascade[0]]
	r.charge.step = s.id
	if len(cascade) == 1 {
		s.add(units)
		r.charge.units += units
		return
	}

	// A step that spills takes the whole cost, and its chronology divides that. Any other takes only what fits.
	before := r.totals()
	own := units
	if !s.spills {
		soft := d.call.Charges[r.limit].Limit.Soft
		own = min(units, limiter.SpillRoom(s.count, before.used(), soft))
	}
	s.add(own)
	spilled := r.totals().spilled - before.spilled
	r.charge.units += own - spilled
	r.charge.spilled += spilled

	rest := units - own + spilled
	if rest <= 0 {
		return
	}
	if d.call.Op != limiter.Adjust { // an adjustment must not replace the key's own count
		d.noteCheck(&d.rows[cascade[1]])
	}
	d.spendLast(cascade[1:], rest)
}

// spendLast spends units after all other events, under the call's count or the row's, whichever is higher.
func (d *draft) spendLast(cascade limiter.SpillCascade, units int64) {
	r := &d.rows[cascade[0]]
	p := d.planOf(cascade)
	p.count = max(p.count, r.Count)
	s := r.last(p, d.checkTime())
	d.spend(cascade, s, units)
}

// enterSettlement adds the difference between the actual cost and the estimate of a check.
func (d *draft) enterSettlement(cascade limiter.SpillCascade, charges []charge, difference int64) {
	if difference < 0 {
		d.giveBack(cascade, charges, -difference)
		return
	}

	d.limitSpilled(cascade)
	r := &d.rows[cascade[0]]
	p := d.planOf(cascade)
	earlier, _ := findCharge(charges, r.charge.tag)
	s := r.find(earlier.step)
	hasStep := s != nil && s.plan == p

	// A check without a cost leaves no trace in an unused period.
	wasFree := d.chargedTo(cascade, charges) == 0
	stepHasCheck := hasStep && d.checkTime() <= s.until
	leftNoTrace := wasFree && !stepHasCheck
	if leftNoTrace {
		d.noteCheck(r)
	}

	switch {
	case len(cascade) > 1 && r.Count > p.count:
		d.spendLast(cascade, difference) // credits are not spent while the key's new allowance has room
	case hasStep && !leftNoTrace:
		d.spend(cascade, s, difference)
	default:
		s = r.at(p, d.checkTime())
		d.spend(cascade, s, difference)
	}
}

// chargedTo returns the sum of a check's charges to some limits.
func (d *draft) chargedTo(cascade limiter.SpillCascade, charges []charge) (units int64) {
	for _, i := range cascade {
		c, _ := findCharge(charges, d.call.Charges[i].Tag)
		units += c.units
	}
	return units
}

// giveBack removes up to so many of the units that a check was charged. It returns by how much the usage
// of the cascade has fallen, which is less if a subtraction had covered them.
func (d *draft) giveBack(cascade limiter.SpillCascade, charges []charge, units int64) (fallen int64) {
	d.limitSpilled(cascade)
	r := &d.rows[cascade[0]]
	earlier, _ := findCharge(charges, r.charge.tag)

	// What the check has spilled outside this chronology comes back first. That is all of it if release 0.4
	// has closed a spent period, and so dropped the chronology.
	outside := d.chargedTo(cascade[1:], charges)
	inside := earlier.units
	lostSpilled := !r.stored.exists() && r.Used >= r.Count && r.totals().spilled == 0
	if !lostSpilled && d.isLinked(cascade) {
		outside = max(outside-earlier.spilled, 0)
		inside += earlier.spilled
	}
	outside = min(outside, units)
	inside = min(inside, units-outside)

	before := r.totals()
	r.remove(earlier.step, inside)
	r.charge.units -= inside
	after := r.totals()

	if freed := outside + before.spilled - after.spilled; freed > 0 {
		ofCheck := d.giveBack(cascade[1:], charges, freed)

		// The rest was spilled by other calls, which now fit this limit.
		d.subtractFromFirst(cascade[1:], freed-ofCheck)
	}
	return outside + before.sum() - after.sum()
}

// subtract enters a negative adjustment. Credits come back before the allowance.
func (d *draft) subtract(cascade limiter.SpillCascade, units int64) {
	for place := len(cascade) - 1; place > 0; place-- {
		// What the limit before has spilled in its period comes back through that limit's chronology.
		d.limitSpilled(cascade[place-1:])
		spilledHere := d.rows[cascade[place-1]].totals().spilled
		ofEarlierPeriods := d.rows[cascade[place]].totals().sum() - spilledHere
		taken := min(units, ofEarlierPeriods)
		d.subtractFromFirst(cascade[place:], taken)
		units -= taken
	}
	d.subtractFromFirst(cascade, units)
}

// subtractFromFirst enters a subtraction in the first limit of a cascade. What that then spills less is
// subtracted from the rest.
func (d *draft) subtractFromFirst(cascade limiter.SpillCascade, units int64) {
	if units <= 0 {
		return
	}
	r := &d.rows[cascade[0]]
	spilledBefore := r.totals().spilled
	r.subtract(units, d.isLinked(cascade), milliseconds(d.now.Wall))
	freed := spilledBefore - r.totals().spilled
	d.subtractFromFirst(cascade[1:], freed)
}

// limitSpilled precedes a change that can alter what earlier calls have spilled. The next limit may have
// less than that, for example after an adjustment of the credits alone, or may no longer be linked.
func (d *draft) limitSpilled(cascade limiter.SpillCascade) {
	r := &d.rows[cascade[0]]
	if !d.isLinked(cascade) {
		r.unlink()
	} else if next := &d.rows[cascade[1]]; next.state != rowDiscarded {
		r.limitSpilled(next.totals().sum())
	}
}
