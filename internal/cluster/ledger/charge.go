package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// charge is what a check has added to one counter. Receipts and tickets list their charges, so that a
// later correction finds the right period.
type charge struct {
	tag   uint64
	units int64
	// end is that of the period. It is 0 if the check counts in none.
	end int64
	// resetAt is when the counter had last been reset, or 0.
	resetAt int64
}

// appendCharges appends the charges of the check that the table has just decided. It makes those
// that belong to closed periods, with the costs in reconciled.
func (d *draft) appendCharges(charges []charge, reconciled []limiter.Charge) []charge {
	for i, c := range d.durableCharges {
		if d.call.Purpose == limiter.ForReconcile && !d.inPeriodOfCheck(c) {
			charges = append(charges, d.chargeClosed(&reconciled[i]))
			continue
		}
		end := d.limits[i].End
		if end <= d.now.Wall { // the check cost nothing
			end = periodEnd(c.Limit, d.now.Wall)
		}
		charges = append(charges, charge{tag: c.Tag, units: d.limits[i].Units, end: end, resetAt: d.resetAt(c)})
	}
	return charges
}

// chargeClosed charges a share's check whose period has ended or was reset.
func (d *draft) chargeClosed(c *limiter.Charge) charge {
	late := d.lateCharge(c)
	late.units = c.Cost
	if !d.addToClosed(c, late, late.units) {
		return charge{tag: c.Tag}
	}
	return late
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
	return earlier.end > d.now.Wall && !nextPeriod && !earlier.isErasedBy(d.get(d.resetKey(c)), d.now.Wall)
}

// isErasedBy reports whether the entry of a reset, which may be absent, is later than the charge.
func (c charge) isErasedBy(reset Value, now int64) bool {
	// Each node sweeps by itself, so the owner that made the charge may have dropped this entry already.
	ofEarlierPeriod := reset.End < c.end && reset.End <= now+clockMargin
	return reset.Units > c.resetAt && !ofEarlierPeriod
}

func encodeCharges(b []byte, charges []charge) string { return string(appendChargeFields(b, charges)) }

func appendChargeFields(b []byte, charges []charge) []byte {
	b = appendFields(b, uint64(len(charges)))
	for _, c := range charges {
		b = appendFields(b, c.tag, uint64(c.units), uint64(c.end), uint64(c.resetAt))
	}
	return b
}

func (f *fields) charges() []charge {
	charges := make([]charge, min(f.next(), limiter.MaxCharges))
	for i := range charges {
		charges[i] = charge{tag: f.next(), units: int64(f.next()), end: int64(f.next()), resetAt: int64(f.next())}
	}
	return charges
}
