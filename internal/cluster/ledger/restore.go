package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Estimate is what an open receipt has charged to the counter with a Subject.Lo, a tag and an end.
type Estimate struct {
	Lo    uint64 `json:"lo"`
	Tag   uint64 `json:"tag"`
	End   int64  `json:"end"`
	Units int64  `json:"units"`
}

// IsOpenReceipt reports whether e is a receipt that is not settled.
func (e Entry) IsOpenReceipt() bool {
	return e.Key.Algorithm == kindReceipt && e.Units&receiptSettled == 0
}

// SettledSince returns the estimates of a backup's open receipt if that has been settled since. A restore
// leaves them out of the backup's counts, or it would undo the refund.
func (m *Machine) SettledSince(e Entry) (estimates []Estimate) {
	r := receiptOf(e.Key, e.Value)
	if !e.IsOpenReceipt() || !m.knowsAsSettled(r) {
		return nil
	}
	own := receiptOf(e.Key, m.holding(m.partitionOf(e.Key.Subject)).entries.get(e.Key))
	for _, c := range r.charges {
		// A book that had lost the check has not charged its actual cost, so only the refund is left out.
		if refund, withheld := findCharge(own.charges, c.tag); withheld {
			c.units = min(c.units, refund.units)
		}
		estimates = append(estimates, Estimate{Lo: e.Key.Subject.Lo, Tag: c.tag, End: c.end, Units: c.units})
	}
	return estimates
}

// knowsAsSettled reports whether this node's book has closed a receipt that is from a backup.
func (m *Machine) knowsAsSettled(r receipt) bool {
	h := m.holding(m.partitionOf(r.key.Subject))
	if own := h.entries.get(r.key); own.Exists() {
		return own.Units&receiptSettled != 0
	}
	spans, _ := m.spans(h, never)
	return slices.ContainsFunc(spans, func(s span) bool { return s.covers(r) })
}

// Restore merges entries of a backup into a partition that this node owns, in one record. It can be
// repeated. Unless store is set, a counter that the book lacks goes only to the table.
//
// It sets raised[i] if entries[i] has raised a counter, also if it then fails with limiter.ErrFull or
// limiter.ErrElsewhere.
func (m *Machine) Restore(now limiter.Instant, p int, entries []Entry, store bool, raised []bool) (*Pending, error) {
	d, err := m.begin(now, p)
	if err != nil {
		return nil, err
	}
	for _, g := range m.generations {
		g.restartGrace(now) // a restore that brings a reset goes on to copy the earlier counters
	}
	for i := 0; i < len(entries) && err == nil; i++ {
		switch e := entries[i]; {
		case e.End <= now.Wall || !InBackups(e.Key.Algorithm):
		case e.Key.Algorithm.Windowed():
			raised[i], err = d.restoreCounter(e, store)
		case store:
			d.restoreEntry(e)
		}
	}
	if len(d.changed) > 0 {
		m.forbidRollback(p)
	} else if !store {
		return nil, err
	}
	d.publish() // also without changes, because an earlier attempt may not be stored yet
	if err != nil {
		return nil, err
	}
	return d.await(), nil
}

// restoreCounter gives a counter the higher of its own count and the backup's.
func (d *draft) restoreCounter(e Entry, store bool) (raised bool, err error) {
	table := d.m.o.Table
	raised, err = table.Raise(d.now, e.Key, limiter.Window{Used: e.Units, End: e.End})
	if err != nil {
		return false, err
	}
	key := d.h.tagged(e.Key)
	old := d.h.counter(key)
	count := table.Window(key)
	inMemory := !store && !old.Exists()
	if inMemory || count.Used == 0 {
		return raised, nil
	}

	var reports int64
	for _, v := range [...]Value{old, e.Value} {
		if v.End == count.End {
			reports = max(reports, counterOf(v).Reports)
		}
	}
	if key != key.Untagged() {
		d.set(key.Untagged(), Value{})
	}
	value := Value{End: count.End, Units: count.Used, Extra: cmp.Or(old.Extra, e.Extra)}
	d.setAndPin(key, value.withFields(reports, cmp.Or(scopeOf(old), scopeOf(e.Value))))
	return raised, nil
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

func (d *draft) restoreEntry(e Entry) {
	switch kind := e.Key.Algorithm; {
	case kind == kindReceipt:
		d.restoreReceipt(receiptOf(e.Key, e.Value))
	case kind == kindSavedSpans:
		d.restoreSpans(spansOf(e.Value))
	case outranks(kind, e.Value, d.get(e.Key), d.now.Wall):
		d.set(e.Key, e.Value)
	}
}

func (d *draft) restoreReceipt(r receipt) {
	own := receiptOf(r.key, d.get(r.key))
	switch {
	case d.m.knowsAsSettled(r):
	case !own.exists() || r.flags&receiptSettled != 0:
		d.setReceipt(r)
	case own.isRestored() && own.saved.until < r.saved.until:
		own.saved = r.saved // it was still open in this later backup
		d.setReceipt(own)
	}
}

func (d *draft) restoreSpans(spans []span) {
	// A receipt from an earlier backup that this one lacks was settled between the two.
	for key, value := range d.h.entries.all {
		if !(Entry{key, value}).IsOpenReceipt() {
			continue
		}
		r := receiptOf(key, value)
		if slices.ContainsFunc(spans, func(s span) bool { return s.covers(r) && r.saved.until < s.until }) {
			d.set(key, Value{})
		}
	}
	key := d.m.partitionKey(d.h.partition, kindSavedSpans, 0)
	d.set(key, spansValue(append(spansOf(d.get(key)), spans...)))
}
