package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// charge is what a check has added to one counter. Receipts and tickets list their charges, so that a
// later correction finds the right period and step.
type charge struct {
	tag   uint64
	units int64
	// end is that of the period. It is 0 if the check counts in none.
	end int64
	// resetAt is when the counter had last been reset, or 0.
	resetAt int64
	// step is the id of the check's step in the period's chronology. That step also has the spilled units,
	// which the next limit of a cascade was charged. Release 0.4 records neither.
	step    uint64
	spilled int64
}

// noCharge returns the charge of a check that counts in no period of a limit.
func noCharge(tag uint64) charge { return charge{tag: tag} }

// unrecordedCharge stands for the charge of a check of which the book has none. The resets before the check
// are not known, so any reset after the check's time erases it.
func (d *draft) unrecordedCharge(c *limiter.Charge) charge {
	return charge{end: d.endOfCheck(c), resetAt: d.stamp.CheckedAt}
}

// newCorrection returns what a settled receipt keeps in place of a charge; see [receipt.correction].
func newCorrection(tag uint64, units int64) charge { return charge{tag: tag, units: units} }

// limit returns the counter that was charged. call is the key of the receipt or ID that has c.
func (c charge) limit(call Key) keyLimit { return keyLimit{call.Subject.Lo, c.tag} }

// appendCharges appends what the call has entered in its rows.
func (d *draft) appendCharges(charges []charge) []charge {
	for i, c := range d.durableCharges {
		if r := &d.rows[i]; r.state != rowDiscarded {
			charges = append(charges, r.charge)
		} else {
			charges = append(charges, noCharge(c.Tag))
		}
	}
	return charges
}

func findCharge(charges []charge, tag uint64) (c charge, found bool) {
	i := slices.IndexFunc(charges, func(c charge) bool { return c.tag == tag })
	if i < 0 {
		return c, false
	}
	return charges[i], true
}

// stillCounts reports whether an earlier charge is part of the current count of the call's limit i.
func (d *draft) stillCounts(i int, earlier charge) bool {
	c := &d.call.Charges[i]

	// An earlier owner whose clock was ahead may have opened the next period already.
	nextPeriod := d.limits[i].End > earlier.end && c.Limit.Align != limiter.AlignFirst
	return earlier.end > d.now.Wall && !nextPeriod && !earlier.isErasedBy(d.lastReset(c), d.now.Wall)
}

// isErasedBy reports whether a reset, which may be zero, is later than the charge.
func (c charge) isErasedBy(reset resetEntry, now int64) bool {
	// Each node sweeps by itself, so the owner that made the charge may have dropped this entry already.
	ofEarlierPeriod := reset.end < c.end && reset.end <= now+clockMargin
	return reset.at > c.resetAt && !ofEarlierPeriod
}

func appendChargeFields(b []byte, charges []charge) []byte {
	b = appendFields(b, uint64(len(charges)))
	for _, c := range charges {
		b = appendFields(b, c.tag, uint64(c.units), uint64(c.end), uint64(c.resetAt))
	}
	return b
}

func (f *fields) charges() []charge {
	n := min(f.next(), limiter.MaxCharges)
	charges := make([]charge, n)
	for i := range charges {
		charges[i] = charge{tag: f.next(), units: int64(f.next()), end: int64(f.next()), resetAt: int64(f.next())}
	}
	return charges
}

// appendSteps appends the fields of charges that release 0.4 lacks. They follow all others of an entry.
func appendSteps(b []byte, charges []charge) []byte {
	isUnusual := func(c charge) bool { return c.step > 1 || c.spilled != 0 }
	if !slices.ContainsFunc(charges, isUnusual) {
		return b
	}
	return appendAllSteps(b, charges)
}

// appendAllSteps is appendSteps for an entry that has further fields.
func appendAllSteps(b []byte, charges []charge) []byte {
	for _, c := range charges {
		b = appendFields(b, c.step, uint64(c.spilled))
	}
	return b
}

func (f *fields) steps(charges []charge) {
	for i := range charges {
		charges[i].step = f.next()
		charges[i].spilled = int64(f.next())
	}
}
