package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// The table divides the cost of a new check among limits that spill. The ledger divides the costs that
// come later, because those may belong to a closed period. Receipts and tickets list each limit's part.

// used returns the usage of the call's limit i in its open period.
func (d *draft) used(i int) int64 {
	if d.limits[i].End <= d.now.Wall {
		return 0
	}
	return d.limits[i].Used
}

// room returns what is left of the call's limit i in its open period.
func (d *draft) room(i int) int64 {
	l := d.call.Charges[i].Limit
	return durable.Room(l.Count, d.used(i), l.Soft)
}

// roomAtCheck returns what is left of the call's limit i in the period of its check. charges are those
// of the check, if the book has them.
func (d *draft) roomAtCheck(i int, charges []charge) int64 {
	c := &d.call.Charges[i]
	earlier, found := findCharge(charges, c.Tag)
	isOpen := d.stillCounts(i, earlier)
	if !found {
		earlier = d.lateCharge(c)
		isOpen = d.inPeriodOfCheck(c)
	}
	if isOpen {
		return d.room(i)
	}
	var used int64
	for _, p := range d.periods(c) {
		if p.End == earlier.end {
			used = p.Used
		}
	}
	return durable.Room(c.Limit.Count, used, c.Limit.Soft)
}

// divideReconciled returns the charges of a reconciled check, each with its own part of the cost.
func (d *draft) divideReconciled() []limiter.Charge {
	charges := slices.Clone(d.call.Charges)
	room := func(i int) int64 { return d.roomAtCheck(i, nil) }
	for _, chain := range d.call.SpillChains() {
		for place, units := range chain.Spend(charges[chain[0]].Cost, room) {
			charges[chain[place]].Cost = units
		}
	}
	return charges
}

// divideSettlement appends each limit's actual cost less its estimate to differences. charges are those
// of the check. If the settlement overtakes its check, it divides the stamp's estimates too.
func (d *draft) divideSettlement(differences []int64, charges []charge, overtakes bool) []int64 {
	for _, c := range d.call.Charges {
		differences = append(differences, c.Cost-d.call.Charged)
	}
	room := func(i int) int64 { return d.roomAtCheck(i, charges) }
	charged := func(i int) int64 {
		earlier, _ := findCharge(charges, d.call.Charges[i].Tag)
		return earlier.units
	}
	for _, chain := range d.call.SpillChains() {
		difference := differences[chain[0]]
		if !overtakes {
			for place, units := range chain.Change(difference, room, charged) {
				differences[chain[place]] = units
			}
			continue
		}
		estimate := d.stamp.Estimates[chain[0]]
		estimated := chain.Spend(estimate, room)
		actual := chain.Spend(max(estimate+difference, 0), room)
		d.stamp.Estimates = slices.Clone(d.stamp.Estimates) // the call may be decided again
		for place, i := range chain {
			d.stamp.Estimates[i] = estimated[place]
			differences[i] = actual[place] - estimated[place]
		}
	}
	return differences
}

// updateChainTerms follows a charged check. It records the counts of the limits that the check has
// passed over, so that a lower tier or a top-up shows although their usage is the same.
func (d *draft) updateChainTerms() {
	if !d.isFreshCheck() {
		return
	}
	for _, i := range slices.Concat(d.call.SpillChains()...) {
		d.updateTerms(&d.call.Charges[i], false)
	}
}

// isOverdrawn reports whether the call's limit i is a hard one that is above its count.
func (d *draft) isOverdrawn(i int) bool {
	for _, chain := range d.call.SpillChains() {
		if !slices.Contains(chain, i) {
			continue
		}
		// A spent allowance or a debt of credits matters only to a call that was charged there.
		own, _ := findCharge(ticketOf(d.get(d.ticketKey())).charges, d.call.Charges[i].Tag)
		if own.units == 0 {
			return false
		}
	}
	l := d.call.Charges[i].Limit
	return d.limits[i].Used > l.Count && !l.Soft
}

// spreadDenials makes all limits of a chain deny if one does, because its first stands for them in a decision.
func (d *draft) spreadDenials() {
	for _, chain := range d.call.SpillChains() {
		if !slices.ContainsFunc(chain, func(i int) bool { return !d.results[i].Allowed }) {
			continue
		}
		for _, i := range chain {
			d.results[i].Allowed = false
			d.results[i].RetryAfter = d.results[chain[0]].ResetAfter
		}
	}
}
