package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// A book deletes most receipts when they are settled. So a backup has the open receipts, and the
// span of time in which every other receipt is settled.

// span says that a book had every open receipt of the checks after since, when it was saved at until.
// since is the book's kindReceiptsSince, and also tells it from the books of other clusters.
type span struct{ since, until int64 }

// maxSpans bounds the spans of a partition: one for each cluster that was restored in the last hour.
const maxSpans = 16

func (s span) contains(checkedAt int64) bool { return s.since < checkedAt && checkedAt <= s.until }

// covers reports whether the span's book has had a receipt that is from a backup.
func (s span) covers(r receipt) bool { return r.saved.since == s.since && s.contains(r.checkedAt) }

// spansOf decodes a kindSavedSpans entry.
func spansOf(v Value) []span {
	f := fields{v.Extra}
	spans := make([]span, min(f.next(), maxSpans))
	for i := range spans {
		spans[i] = f.span()
	}
	return spans
}

func (f *fields) span() span { return span{since: int64(f.next()), until: int64(f.next())} }

// spansValue returns an entry with the latest span of each book.
func spansValue(spans []span) Value {
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(b.until, a.until) })
	var books []int64
	var list []byte
	for _, s := range spans {
		if len(books) < maxSpans && !slices.Contains(books, s.since) {
			books = append(books, s.since)
			list = appendFields(list, uint64(s.since), uint64(s.until))
		}
	}
	if len(books) == 0 {
		return Value{}
	}
	count := appendFields(nil, uint64(len(books)))
	latest := spans[0].until
	return Value{End: latest + receiptLife + repeatWindow, Extra: string(count) + string(list)}
}

// spans returns the spans that were restored into a book, and its own up to the given time.
func (m *Machine) spans(h *holding, until int64) (all []span, own span) {
	all = spansOf(h.entries.get(m.savedSpansKey(h.partition)))
	since, known := m.receiptsSince(h)
	own = span{since: since, until: until}
	if known {
		all = append(all, own)
	}
	return all, own
}

// backupHadReceipt is hadReceipt for a check that another cluster has decided.
func (d *draft) backupHadReceipt() bool {
	restored := spansOf(d.get(d.m.savedSpansKey(d.h.partition)))
	return d.stamp.Recorded && slices.ContainsFunc(restored, func(s span) bool { return s.contains(d.stamp.CheckedAt) })
}

// Export returns what a backup has of a partition that this node owns, in the order in which to restore
// it. That includes the quotas that only the table has, without their tags.
func (m *Machine) Export(now limiter.Instant, p int) ([]Entry, error) {
	quotas, err := m.options.Table.Quotas(now, p)
	if err != nil {
		return nil, err
	}
	h := m.holding(p)
	entries := make([]Entry, 0, max(h.entries.len(), len(quotas)))

	// The table has the current count, also of a quota that is no longer durable.
	stored := h.counterKeys()
	for _, q := range quotas {
		key := cmp.Or(stored[q.ID], q.ID)
		value := h.entries.get(key).withWindow(q.Window)
		entries = append(entries, Entry{key, value.storedForm()})
	}

	spans, own := m.spans(h, now.Wall)
	resets := h.resets()
	for key, value := range h.entries.all {
		switch kind := kindOf(key); {
		case kind.isCounter() && m.isKeptAfterEnd(&h.storedBook, Entry{key, value}, now.Wall):
			// A backup has the closed periods too.
		case value.End <= now.Wall, !kind.isBackedUp():
			continue
		case kind == kindQuota, kind == kindSavedSpans:
			continue // they are added above and below
		case kind.isCounter() && value.Units <= 0:
			continue
		case kind == kindReceipt:
			value = exportReceipt(receiptOf(key, value), own, resets, now.Wall)
		}
		entries = append(entries, Entry{key, value.storedForm()})
	}

	entries = m.exportSource(entries, h, now.Wall)

	// The spans come last, because they say that each receipt that is not restored yet is settled.
	if value := spansValue(spans); value.End > now.Wall {
		entries = append(entries, Entry{m.savedSpansKey(p), value})
	}
	return entries, nil
}

// exportReceipt returns a receipt as a backup has it. own is the span of the book that is saved.
func exportReceipt(r receipt, own span, resets map[keyLimit]resetEntry, now int64) Value {
	r.saved = cmp.Or(r.saved, own)
	for i, c := range r.charges {
		// A closed period has its own record of resets.
		reset := resets[c.limit(r.key)]
		if c.end > now && c.isErasedBy(reset, now) {
			r.charges[i] = noCharge(c.tag) // it belongs to no count of the backup
		}
	}
	return r.value()
}

// counterKeys returns the keys of the counters that have a tag, by their untagged form.
func (b *Book) counterKeys() map[Key]Key {
	keys := make(map[Key]Key)
	for key := range b.entries.all {
		if isCounter(key) && key.Tag != 0 {
			keys[key.Untagged()] = key
		}
	}
	return keys
}
