package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// A mark is a counter, an ID or a receipt as release 0.3 stores it: an entry without Extra. The ledger
// finds marks in the data of that release. It settles and deletes such receipts, but makes no new ones.

func markValue(w limiter.Window) Value {
	if w.Used <= 0 {
		return Value{}
	}
	return Value{End: w.End, Units: w.Used}
}

func (d *draft) dropMarkedCharges() {
	for _, c := range d.durableCharges {
		d.set(markedChargeKey(d.call, c.Tag), Value{})
	}
}

// voidMarkedCharges deletes the open charges of a counter that is reset.
func (d *draft) voidMarkedCharges(c *limiter.Charge) {
	for key := range d.h.entries.all {
		if key.IsChargeOf(c.ID(d.call.Subject)) {
			d.set(key, Value{})
		}
	}
}

// findMarkedReceipt returns what the marks say of the call's receipt. The table has the receipts
// from a snapshot of release 0.2.
func (d *draft) findMarkedReceipt() (charges []charge, settled bool) {
	inTable := d.m.options.Table.ReceiptRecords(d.now, d.call)
	find := func(key Key) Value {
		if i := slices.IndexFunc(inTable, func(r limiter.WindowCount) bool { return r.ID == key }); i >= 0 {
			return markValue(inTable[i].Window)
		}
		return d.live(key)
	}
	for i, c := range d.durableCharges {
		if mark := find(markedChargeKey(d.call, c.Tag)); mark.End > d.now.Wall {
			end := max(d.limits[i].End, mark.End) // a mark can expire before its period ends
			charges = append(charges, charge{tag: c.Tag, units: mark.Units, end: end, resetAt: d.lastReset(c).at})
		}
	}
	settled = find(markedSettlementKey(d.call)).Exists()
	return charges, settled
}
