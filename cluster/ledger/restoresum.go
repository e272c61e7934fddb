package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// After the loss of all nodes, a new cluster counts calls before anyone restores the old one's backup. That backup
// has none of them, so its counts are added. Any other backup may have the same calls, and only raises the counts.

// restoration is the state of one [Machine.Restore].
type restoration struct {
	*draft
	from Source
	// began is when the book's cluster began. It is 0 if the book cannot tell what it has inherited.
	began int64
	// counts has what the restored periods have inherited. It is recorded last, because a count of an
	// earlier release comes under several subjects, of which only one is its key's.
	counts []restoredCount
	// added has the counters that have got their sum.
	added map[Key]bool
	// totals has the backup's running totals of transfers, by Subject.Lo.
	totals map[uint64][]Entry
}

type restoredCount struct {
	id   periodID
	used int64
}

func (d *draft) newRestoration(entries []Entry) *restoration {
	r := &restoration{draft: d, from: sourceAmong(entries), added: make(map[Key]bool), totals: make(map[uint64][]Entry)}
	if d.accountsForImports() {
		r.began = d.m.beginning(d.h, d.now.Wall)
	}
	return r
}

// isFromEarlierCluster reports whether the backup was made before the book's cluster began.
func (r *restoration) isFromEarlierCluster() bool { return r.from.Until < r.began }

// merge is [draft.restore], but it first adds a count of an earlier cluster.
func (r *restoration) merge(e Entry, store bool, settled []receipt) (raised bool, err error) {
	if e.IsTransfer() {
		return false, nil // see restoreTotals
	}
	hasUsage := isCounter(e.Key) || e.IsUsage()
	if !store || !hasUsage {
		return r.restore(e, store, settled)
	}
	key := r.h.tagged(e.Key)
	e = r.withoutMoved(key, e)
	if !e.Exists() {
		return false, nil
	}

	added := r.isFromEarlierCluster() && isCounter(key) && r.add(key, e, settled)
	before := len(r.changed)
	raised, err = r.restore(e, store, settled)
	if err != nil && !added {
		return raised, err
	}

	// A backup from a cluster that ran beside this one can have earlier calls too. If it has raised a count,
	// an older backup of that cluster must not be added to it.
	hasChanged := raised || (e.IsUsage() && len(r.changed) > before)
	if r.isFromEarlierCluster() || (hasChanged && r.from.Since < r.began) {
		r.noteCounts(key, e)
	}
	return raised || added, err
}

// noteCounts notes the periods of e that were open when the cluster began.
func (r *restoration) noteCounts(key Key, e Entry) {
	var periods []UsagePeriod
	if e.IsUsage() {
		periods = usageOf(e.Value, nil).periods
	} else {
		info, hasInfo := periodInfoOf(e.Value)
		if !hasInfo {
			info.Start = 0
		}
		info.Used += r.releasedFrom(e)
		periods = append(periods, info.UsagePeriod)
	}
	for _, p := range periods {
		beganEarlier := p.Start < r.began || r.isFromEarlierCluster() // the other's clock may have been ahead
		if p.Used > 0 && beganEarlier && r.began < p.End {
			r.counts = append(r.counts, restoredCount{periodID{limitOf(key), p.End}, p.Used})
		}
	}
}

// finish records what the periods have inherited.
func (r *restoration) finish() {
	for _, c := range r.counts {
		in := r.inheritance(c.id).with(savedCount{r.from, c.used})
		r.set(inheritedKey(c.id), in.value())
	}
}

// withoutMoved returns e without the periods whose usage the book counts under another end. It may be absent then.
func (r *restoration) withoutMoved(key Key, e Entry) Entry {
	hasMoved := func(p UsagePeriod) bool { return r.hasMoved(periodID{limitOf(key), p.End}) }
	if e.IsUsage() {
		if u := usageOf(e.Value, nil); slices.ContainsFunc(u.periods, hasMoved) {
			u.periods = slices.DeleteFunc(u.periods, hasMoved)
			e.Value = u.value()
		}
	} else if hasMoved(UsagePeriod{End: e.End}) {
		e.Value = Value{}
	}
	return e
}

// add gives the book's counter what e has beyond the usage that its period has already inherited. It reports
// false, and changes nothing, if the higher count is the sum.
func (r *restoration) add(key Key, e Entry, settled []receipt) bool {
	id := periodID{limitOf(key), e.End}
	wasDurable := e.Key.Tag != 0 // any other count may have come into this cluster in a node's snapshot
	if !wasDurable || id.end <= r.began || r.added[key] {
		return false
	}
	inherited := r.inheritance(id)
	had := inherited.total()
	has := inherited.with(savedCount{r.from, e.Units + r.releasedFrom(e)}).total()
	if has == had {
		return false
	}

	before := r.cascadeOf(key, e).indexed(r.now.Wall)
	periods := before.periods()
	ownID := before.ownPeriod(id)
	own := periods[ownID]
	isFirst := had == 0
	hasOnlyInherited := own.Used == had && has == e.Units
	if own.Used <= 0 || hasOnlyInherited {
		return false
	}
	if ownID != id && (!isFirst || r.inheritance(ownID).total() > 0) {
		return false // the key was reset since a restore, or between two backups
	}

	units := has - had - r.refundedSince(e, settled)
	if isFirst {
		units -= unappliedSubtractions(own)
	}
	units -= r.takeReceived(e, units)
	saved, _ := periodInfoOf(e.Value)
	sums := make(periodSums)
	for other, p := range periods {
		if other == ownID {
			other = id
		}
		sums.of(other).used = p.Used
		sums.of(other).include(p, true)
	}
	sums.of(id).used += max(units, 0)
	sums.of(id).include(saved.UsagePeriod, isFirst)

	after := &Book{entries: before.entries.clone()}
	if counter := after.entries.get(key); isFirst && counter.End == ownID.end {
		after.put(key, inSavedPeriod(counter, e.Value))
	}
	after.setSums(sums, r.now.Wall, r.m.policies)
	r.store(before.Book, after)
	if ownID != id {
		r.noteMove(ownID, id.end)
	}
	r.added[key] = true
	return true
}

// cascadeOf returns a book with the counters and usage entries of e's limit, and of those to which it spills.
func (r *restoration) cascadeOf(key Key, e Entry) *Book {
	own := r.h.counter(key)
	info, hasInfo := periodInfoOf(own)
	if !hasInfo {
		info, _ = periodInfoOf(e.Value)
	}
	policy := r.m.policies(cmp.Or(scopeOf(own), scopeOf(e.Value)).Policy)

	cascade := new(Book)
	for range limiter.MaxCharges {
		account := usageKey(key, info.salt)
		cascade.put(key, r.h.counter(key))
		cascade.put(account, r.get(account))
		next := policy.SpillsTo[key.Tag]
		if next == nil {
			break
		}
		key = counterOfUsage(account, next, info.salt)
	}
	return cascade
}

// store applies to the book what has changed between two copies of some of its entries.
func (r *restoration) store(before, after *Book) {
	for key, value := range after.entries.all {
		if value == before.entries.get(key) {
			continue
		}
		if isCounter(key) && key != key.Untagged() {
			r.set(key.Untagged(), Value{}) // an earlier restore may have stored the counter without its tag
		}
		r.setAndPin(key, value)
	}
}

// inSavedPeriod returns a counter with the period and the chronology of the backup's. The new cluster had none of
// the overrides, and so knew neither the key's plan nor its billing day.
func inSavedPeriod(own, saved Value) Value {
	info, hasInfo := periodInfoOf(own)
	savedInfo, savedHasInfo := periodInfoOf(saved)
	info.hasKey = info.hasKey && own.End == saved.End // the next check stores the key for the new end
	own = own.withWindow(saved.window())
	if !hasInfo || !savedHasInfo {
		return own
	}
	savedInfo.keep = max(savedInfo.keep, info.keep)
	info.UsagePeriod = savedInfo.UsagePeriod
	return own.withPeriodInfo(info)
}

// noteMove records that the usage of a period now counts in the one with another end. Its open receipts follow it.
func (r *restoration) noteMove(from periodID, to int64) {
	r.set(inheritedKey(from), inheritance{end: to}.value())
	for key, value := range r.h.entries.all {
		if key.Subject.Lo != from.lo || !isOpenReceipt(key, value) {
			continue
		}
		open := receiptOf(key, value)
		for i, c := range open.charges {
			if c.tag == from.tag && c.end == from.end {
				open.charges[i].end = to
			}
		}
		r.setReceipt(open)
	}
}

// refundedSince returns the refunds of e's open receipts that the book's own count lacks. That count has the
// extra costs of their settlements, and also the refunds of receipts that a restore had brought by then.
func (r *restoration) refundedSince(e Entry, settled []receipt) (units int64) {
	for _, open := range settled {
		estimate, found := findCharge(open.charges, e.Key.Tag)
		settlement := receiptOf(open.key, r.get(open.key))
		if !found || estimate.end != e.End || settlement.isRestored() {
			continue
		}
		correction, _ := settlement.correction(e.Key.Tag)
		units += min(max(-correction, 0), estimate.units)
	}
	return units
}

// unappliedSubtractions returns what the subtractions of a period could not take, because its usage had reached zero.
func unappliedSubtractions(p UsagePeriod) int64 {
	t := p.readChronology(nil)
	uncut := t.summary.sum()
	for _, s := range t.steps {
		uncut += s.units
	}
	return t.totals().sum() - uncut
}
