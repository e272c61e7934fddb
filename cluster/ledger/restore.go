package ledger

import (
	"cmp"
	"errors"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// settledSince returns the open receipts of a backup that this book has settled, by their Subject.Lo.
func (m *Machine) settledSince(entries []Entry) map[uint64][]receipt {
	settled := make(map[uint64][]receipt)
	for _, e := range entries {
		if !isOpenReceipt(e.Key, e.Value) {
			continue
		}
		if r := receiptOf(e.Key, e.Value); m.knowsAsSettled(r) {
			settled[e.Key.Subject.Lo] = append(settled[e.Key.Subject.Lo], r)
		}
	}
	return settled
}

// updateCounter applies updatePeriod to a counter of a backup.
func (d *draft) updateCounter(e Entry, settled []receipt) Entry {
	key := d.h.tagged(e.Key)
	info, hasInfo := periodInfoOf(e.Value)
	own := d.usageOfCounter(key, info.salt)
	if current, found := periodInfoOf(d.h.counter(key)); found {
		own.add(current.UsagePeriod)
	}

	saved := info
	d.updatePeriod(&info.UsagePeriod, e, &own, settled)
	info.hasKey = info.hasKey && !d.wasErasedHere(e.Key.Subject)
	e.Units = info.Used
	if hasInfo && info != saved {
		e.Value = e.withPeriodInfo(info)
	}
	return e.memoryForm()
}

func (d *draft) usageOfCounter(counter Key, salt uint64) usageEntry {
	value := d.get(usageKey(counter, salt))
	return usageOf(value, nil)
}

// updatePeriod brings the period p of a backup up to date, before a restore compares it with the cluster's count.
//
// Suppose that a backup has 70 used, and 20 were refunded since. Taking the higher count would undo the refund,
// so updatePeriod first lowers the backup's count to 50. It does that for a settlement below its estimate, a
// negative adjustment, and a check that was taken back. A settlement above its estimate can raise the count
// instead, or the higher count would hide the extra cost.
//
// e is the backup's entry that has p, and own has the cluster's periods of the same counter. settled has the
// receipts that are open in the backup, but were settled since.
func (d *draft) updatePeriod(p *UsagePeriod, e Entry, own *usageEntry, settled []receipt) {
	t := p.readChronology(nil)
	before := t.totals()
	for _, r := range settled {
		d.replaySettlement(&t, p, e, r)
	}
	var current UsagePeriod
	if i, found := own.find(p.End); found {
		current = own.periods[i]
		ownChronology := current.readChronology(nil)
		t.addSubtractionsOf(&ownChronology)
	}
	if after := t.totals(); after != before {
		p.Used += after.used() - before.used()
		p.setChronology(&t)
	}
	if d.differsOnlyByVoids(periodID{limitOf(e.Key), p.End}, p.Used-current.Used) {
		// The backup is higher only by checks that were taken back. Empty it, so that the book's count stays.
		p.Used = 0
		p.stored = storedChronology{}
	}
}

// replaySettlement enters in t, the chronology of the period p of the backup's entry e, a settlement that was made
// after the backup. r is the receipt as the backup has it, which is still open.
func (d *draft) replaySettlement(t *chronology, p *UsagePeriod, e Entry, r receipt) {
	estimate, found := findCharge(r.charges, e.Key.Tag)
	sameGeneration := e.IsUsage() || r.scope.Generation == scopeOf(e.Value).Generation
	if !found || !sameGeneration || estimate.end != p.End {
		return // the check was not charged to this count
	}

	settlement := receiptOf(r.key, d.get(r.key))
	correction, known := settlement.correction(e.Key.Tag)
	reset := resetOf(d.get(resetKey(e.Key.Subject, e.Key.Tag)))
	wasReset := estimate.isErasedBy(reset, d.now.Wall)
	since, _ := d.m.receiptsSince(d.h)
	isOwnBackup := r.saved.since == since

	switch {
	case !known && wasReset:
		// The actual cost is known nowhere, so the estimate stands in for it.
	case !known:
		t.remove(estimate.step, estimate.units+estimate.spilled) // the book's own count has the actual cost
	case correction <= 0:
		t.remove(estimate.step, -correction)
	case isOwnBackup && !wasReset:
		// The book's own count has the extra cost, in the right step.
	default:
		s := t.find(estimate.step)
		if s == nil {
			s = t.at(plan{count: p.Count}, milliseconds(r.checkedAt))
		}
		s.add(correction)
	}
}

// knowsAsSettled reports whether this node's book has closed a receipt that is from a backup.
func (m *Machine) knowsAsSettled(r receipt) bool {
	h := m.holdingOf(r.key)
	if own := h.entries.get(r.key); own.Exists() {
		return receiptFlagsOf(own).has(receiptSettled)
	}
	spans, _ := m.spans(h, never)
	return slices.ContainsFunc(spans, func(s span) bool { return s.covers(r) })
}

// Restore merges entries of a backup into a partition that this node owns, in one record. It can be
// repeated. Unless store is set, a counter that the book lacks goes only to the table.
//
// A counter must come with the open receipts of its key, so that no settlement falls between the two,
// and likewise with its key's running totals of transfers.
// It is added to the book's only if the entries have a [Source] that ended before the cluster began.
//
// Restore sets raised[i] to whether entries[i] has raised a counter or added a receipt, also if it then fails with
// limiter.ErrFull or limiter.ErrElsewhere.
func (m *Machine) Restore(now limiter.Instant, p int, entries []Entry, store bool, raised []bool) (*Pending, error) {
	d, err := m.begin(now, p)
	if err != nil {
		return nil, err
	}
	for _, g := range m.generations {
		g.restartGrace(now) // a restore that brings a reset goes on to copy the earlier counters
	}
	settled := m.settledSince(entries)
	r := d.newRestoration(entries)
	if store {
		r.restoreTotals(entries)
	}
	for i, e := range entries {
		raised[i], err = r.merge(e, store, settled[e.Key.Subject.Lo])
		if err != nil {
			break // the entries so far are published nevertheless
		}
	}
	r.finish()
	if len(d.changed) > 0 {
		m.forbidRollback(p)
		d.noteRestore()
	} else if !store {
		return nil, err
	}
	d.publish() // also without changes, because an earlier attempt may not be stored yet
	if err != nil {
		return nil, err
	}
	return d.await(), nil
}

// restore merges one entry of a backup. settled has the backup's open receipts of its key that this book has settled.
func (d *draft) restore(e Entry, store bool, settled []receipt) (raised bool, err error) {
	switch kind := e.kind(); {
	case store && kind == kindUsage:
		d.restoreUsage(e, settled)
	case store && d.m.isKeptAfterEnd(&d.h.storedBook, e, d.now.Wall):
		e = d.updateCounter(e, settled)
		return d.restoreClosed(e), nil
	case e.End <= d.now.Wall, !kind.isBackedUp():
		// It is left out.
	case kind.isCall() && d.wasVoided(e.Key):
		// The backup has seen a check that was voided afterwards.
	case kind.isCounter():
		e = d.updateCounter(e, settled)
		return d.restoreCounter(e, store)
	case store && kind == kindReceipt:
		return d.restoreReceipt(receiptOf(e.Key, e.Value)), nil
	case store:
		d.restoreEntry(e)
	}
	return false, nil
}

// restoreCounter gives a counter the higher of its own count and the backup's.
func (d *draft) restoreCounter(e Entry, store bool) (raised bool, err error) {
	table := d.m.options.Table
	raised, err = table.Raise(d.now, e.Key, e.window())
	if store && errors.Is(err, limiter.ErrFull) && d.m.hasRoomToRestore(d.now.Wall) {
		// After a flood, a node can have more counters than its table admits, and so can its backup.
		d.m.pin(d.now, e.Key, e.Value)
		raised = true
	} else if err != nil {
		return false, err
	}
	key := d.h.tagged(e.Key)
	old := d.h.counter(key)
	count := table.Window(key)
	inMemory := !store && !old.Exists()
	if inMemory || count.Used == 0 {
		return raised, nil
	}

	// A threshold that either has reported in this period must not be reported again.
	var reports int64
	for _, v := range [...]Value{old, e.Value} {
		if v.End == count.End {
			reports = max(reports, counterOf(v).Reports)
		}
	}
	if key != key.Untagged() {
		d.set(key.Untagged(), Value{}) // an earlier restore may have stored the counter without its tag
	}
	d.closePeriod(Entry{key, old}, count.End)
	scope := cmp.Or(scopeOf(old), scopeOf(e.Value))
	value := restoredBase(old, e.Value, count.End)
	value = value.withWindow(count)
	value = value.withFields(reports, scope)
	d.setAndPin(key, value)
	return raised, nil
}

// restoredBase returns the one of two counters whose periodInfo the restored period gets. The chronology
// belongs to the higher count, and the limit to the later check.
func restoredBase(own, saved Value, end int64) Value {
	if own.End != end || own.Extra == "" {
		return saved
	}
	info, ownHasInfo := periodInfoOf(own)
	savedInfo, savedHasInfo := periodInfoOf(saved)
	savedIsHigher := saved.End == end && saved.Units > own.Units
	if !ownHasInfo || !savedHasInfo || !savedIsHigher {
		return own
	}

	savedChronology := savedInfo.readChronology(nil)
	if lastCheck := info.readChronology(nil).lastCheck; lastCheck >= savedChronology.lastCheck {
		savedChronology.lastCheck = lastCheck
	} else {
		info.Count = savedInfo.Count
		info.Anchor = savedInfo.Anchor
		info.Tier = savedInfo.Tier
	}
	info.setChronology(&savedChronology)
	return own.withPeriodInfo(info)
}

// restoreClosed is restoreCounter for a counter whose period has ended.
func (d *draft) restoreClosed(e Entry) (raised bool) {
	before := len(d.changed)

	// A later period has no counter if its usage was taken back. The backup's must not take its place, or
	// an adjustment would use the backup's billing day.
	info, hasInfo := periodInfoOf(e.Value)
	isNoEarlier := func(p UsagePeriod) bool { return p.End >= e.End && p.Used > 0 }
	wasClosed := hasInfo && slices.ContainsFunc(d.usageOfCounter(e.Key, info.salt).periods, isNoEarlier)
	switch own := d.h.counter(e.Key); {
	case e.Units <= 0:
		// All of its usage was taken back since the backup.
	case own.End > e.End, wasClosed && own.End != e.End:
		d.mergeUsage(e) // the book has moved on, so the period belongs in the usage entry
	case own.End < e.End || own.Units < e.Units:
		d.closePeriod(Entry{e.Key, own}, e.End)
		d.set(e.Key, e.Value)
	}
	return len(d.changed) > before
}

// restoreUsage gives each period of a usage entry the higher of its own count and the backup's.
func (d *draft) restoreUsage(e Entry, settled []receipt) {
	u := usageOf(e.Value, nil)
	own := usageOf(d.get(e.Key), nil)
	for i := range u.periods {
		if p := &u.periods[i]; p.hasFigures() {
			d.updatePeriod(p, e, &own, settled)
		}
	}
	if d.wasErasedHere(e.Key.Subject) {
		u.key = ""
		u.periods = slices.DeleteFunc(u.periods, func(p UsagePeriod) bool { return p.End == never }) // it only kept the key
	}
	kept := d.m.withoutExpired(&d.h.storedBook, u.value(), d.now.Wall)
	d.mergeUsage(Entry{e.Key, kept})
}

// tagged returns the key of a counter with its tag, if the book knows that.
func (b *Book) tagged(key Key) Key {
	if key.Tag != 0 {
		return key
	}
	for own := range b.entries.all {
		if own.Tag != 0 && own.Untagged() == key {
			return own
		}
	}
	return key
}

// restoreEntry merges an entry that is no counter, usage entry or receipt.
func (d *draft) restoreEntry(e Entry) {
	switch kind := e.kind(); {
	case kind == kindDescriptions:
		d.restoreDescriptions(e)
	case kind == kindSavedSpans:
		d.restoreSpans(spansOf(e.Value))
	case outranks(kind, e.Value, d.get(e.Key), d.now.Wall):
		if isErasedKey(e.Key) {
			e.Value = asRestored(e.Value)
		}
		d.set(e.Key, e.Value)
	}
}

func (d *draft) restoreReceipt(r receipt) (added bool) {
	own := receiptOf(r.key, d.get(r.key))
	switch {
	case d.m.knowsAsSettled(r):
		// It was settled after the backup, and must not be opened again.
	case !own.exists() || r.isSettled():
		d.setReceipt(r)
		return !own.exists()
	case own.isRestored() && own.saved.until < r.saved.until:
		own.saved = r.saved // it was still open in this later backup
		d.setReceipt(own)
	}
	return false
}

func (d *draft) restoreSpans(spans []span) {
	// A receipt from an earlier backup that this one lacks was settled between the two.
	for key, value := range d.h.entries.all {
		if !isOpenReceipt(key, value) {
			continue
		}
		r := receiptOf(key, value)
		isOfLaterBackup := func(s span) bool { return s.covers(r) && r.saved.until < s.until }
		if slices.ContainsFunc(spans, isOfLaterBackup) {
			d.set(key, Value{})
		}
	}
	key := d.m.savedSpansKey(d.h.partition)
	all := spansOf(d.get(key))
	all = append(all, spans...)
	d.set(key, spansValue(all))
}
