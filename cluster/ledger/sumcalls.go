package ledger

import "github.com/murmurate/murmurate/cluster/ownership"

// periodOf returns the period of a charge in a call's entry, and whether the charge still counts there.
func (b *indexedBook) periodOf(call Key, c charge) (id periodID, counts bool) {
	id = periodID{c.limit(call), c.end}
	return id, c.end != 0 && !c.isErasedBy(b.lastReset[id.keyLimit], b.now)
}

// adoptReceipts points the open receipts of a book that was added to b at the periods and resets of b.
// Their settlements would otherwise find that the estimates no longer count.
func (b *indexedBook) adoptReceipts(added *indexedBook) {
	for key, value := range added.entries.all {
		if !isOpenReceipt(key, value) {
			continue
		}
		if b.entries.get(key) != value {
			continue // the merge has preferred the other book's entry
		}
		r := receiptOf(key, value)
		for i, c := range r.charges {
			if id, counts := added.periodOf(key, c); counts && c.end > b.now {
				r.charges[i].end = b.ownPeriod(id).end
				r.charges[i].resetAt = max(c.resetAt, b.lastReset[id.keyLimit].at)
			}
		}
		b.put(key, r.value())
	}
}

// applySettlements adds to used what the book of another cluster has left undone of settling b's receipts.
func (b *indexedBook) applySettlements(other *Book, used map[periodID]int64) {
	for key, value := range b.entries.all {
		if !isOpenReceipt(key, value) {
			continue
		}
		settled := receiptOf(key, other.entries.get(key))
		r := receiptOf(key, value)
		hadOwnAttempt := settled.lo != r.lo
		if !settled.isSettled() || hadOwnAttempt {
			continue
		}
		for _, estimate := range r.charges {
			if id, counts := b.periodOf(key, estimate); counts {
				wholeRefund := -(estimate.units + estimate.spilled)
				used[id] += max(settled.unapplied(estimate.tag), wholeRefund)
			}
		}
	}
}

// unapplied returns the part of a settlement that a book without its check has not applied.
func (r *receipt) unapplied(tag uint64) int64 {
	if ignored, found := r.correction(ignoredTag(tag)); found {
		return ignored
	}
	correction, _ := r.correction(tag)
	return min(correction, 0) // it has charged an extra cost, but had no estimate to refund
}

// ignoredTag returns the tag for a correction that was not applied, so that a restore does not find it.
func ignoredTag(tag uint64) uint64 { return ^tag }

// acknowledgeUnknown answers a settlement whose receipt has no entry, although the book would have had one.
// That is a late repeat, unless another cluster made the check. So the costs are kept while there is room.
func (d *draft) acknowledgeUnknown() error {
	if err := d.acknowledge(); err != nil {
		return err
	}
	r := d.newReceipt()
	r.flags = receiptSettled | receiptSpare
	for cascade := range d.cascades {
		c := &d.call.Charges[cascade[0]]
		r.charges = append(r.charges, newCorrection(ignoredTag(c.Tag), c.Cost-d.call.Charged))
	}
	d.setReceipt(r)
	return nil
}

// mayHaveStartedAlone reports whether another cluster may get the same calls as this owner.
func (d *draft) mayHaveStartedAlone() bool {
	if d.m.authority == nil || len(d.replicas) > 0 {
		return false
	}
	founded := d.m.authority.Config(ownership.Primary).Chain.Founded
	return d.now.Wall-founded < day
}

// ownCharges returns the charges of the call's check, with spilled units counted at the limit that has spilled them.
func (d *draft) ownCharges() (charges []charge) {
	for cascade := range d.cascades {
		var received int64
		for _, i := range cascade {
			c := d.rows[i].charge
			c.units += c.spilled - received
			received = c.spilled
			charges = append(charges, c)
		}
	}
	return charges
}

// removeRepeats subtracts from used one charge of each check that a caller has sent to both clusters.
func removeRepeats(first, second *indexedBook, used map[periodID]int64) {
	for key, value := range first.entries.all {
		if kindOf(key) != kindCallID {
			continue
		}
		other := second.entries.get(key)
		isSameCheck := isRecent(other, value) && haveSameCosts(other, value)
		if !isSameCheck {
			continue
		}

		// Only the node that has started alone has recorded what it charged.
		book := first
		charges := readCallID(Entry{key, value}).chargedAlone
		if len(charges) == 0 {
			book = second
			charges = readCallID(Entry{key, other}).chargedAlone
		}
		for _, c := range charges {
			if id, counts := book.periodOf(key, c); counts {
				used[id] -= c.units
			}
		}
	}
}
