package ledger

// Book is the durable state of one partition. The zero value is an empty book.
type Book struct {
	// version says which records the entries reflect. Sweeps change the entries without it, so two books
	// with one version can differ in entries that have expired.
	version version
	// entries has counters in the form of [Entry.memoryForm].
	entries entryMap
}

func (b *Book) put(key Key, value Value) { b.entries.put(key, value) }

// storedBook is a book on this node. Only the methods in this file change its entries, which keeps
// these invariants:
//
//   - Each change since the start is on the disk or in a batch.
//   - calls and adjustments agree with the entries, and so do the Machine's counts of all books.
//   - The Machine's indexes of intents, events and future periods have those of each book that is not set aside.
//   - sweepAt is not 0 while the book has an entry.
type storedBook struct {
	Book
	partition int
	// isAside is set if the book is set aside (holding.go).
	isAside bool
	// calls counts the entries of single calls.
	calls callCounts
	// adjustments counts the IDs of adjustments.
	adjustments int
	// inserted counts the entries of the map, including those that were deleted from it.
	inserted int
	// mayHaveSuperseded is set if the owner should look for counters that a policy's reset has left behind.
	mayHaveSuperseded bool
	// sweepAt is when to look for expired entries next, or 0.
	sweepAt int64
	// reviewAt is when the owner next compares the descriptions with its policies (descriptionreview.go).
	reviewAt int64
	// endedUntil is the latest End of a count that the book has dropped because its period was over.
	endedUntil int64
	// savedHead and savedAncestors are the version that was last passed to the disk.
	savedHead      Value
	savedAncestors []Position
	// listed is set while the book is in the next batch.
	listed bool
}

// diskKey returns the key under which the disk has an entry of b.
func (b *storedBook) diskKey(key Key) Key {
	if b.isAside {
		return asideKey(key)
	}
	return key
}

// set changes an entry of b, and returns its previous value.
func (m *Machine) set(b *storedBook, key Key, value Value) Value {
	old := m.setInMemory(b, key, value)
	switch {
	case old == value:
		return old
	case isCounter(key) && old.End != value.End:
		m.periodChanged(b, key, old, value)
	case kindOf(key).isPeriod() && !value.Exists():
		value.End = old.End // the disk finds a Period by its end
	}
	m.disk.next.put(b.diskKey(key), value.storedForm())
	return old
}

// setInMemory is set without the write.
func (m *Machine) setInMemory(b *storedBook, key Key, value Value) Value {
	before := b.entries.len()
	old := b.entries.put(key, value)
	if old == value {
		return old
	}
	added := b.entries.len() - before // 1, 0 or -1

	switch kind := kindOf(key); {
	case kind.isCounter():
		m.counters += added
		m.reservedRoom.update(old, value)
		b.mayHaveSuperseded = b.mayHaveSuperseded || m.isSuperseded(key, value)
	case kind.isCall():
		b.calls.add(kind, old, -1)
		b.calls.add(kind, value, 1)
		m.calls += added
		if kind == kindTicket && !b.isAside {
			m.indexIntent(key, old, value)
		}
	case kind == kindAdjustment:
		b.adjustments += added
		m.adjustments += added
	case kind == kindUsage && hasKeyText(value):
		m.hasSeenKeys = true
	case kind == kindEvent && !b.isAside:
		m.events.update(b.partition, key, added)
	case kind.isPeriod() && !b.isAside:
		m.history.indexFuture(key, old, value)
	}

	if value.Exists() {
		b.inserted += added
		m.sweepBy(b, m.expiryOf(b, key, value))
	} else if b.isSparse() {
		m.sweepBy(b, atOnce) // the sweep also replaces a sparse map
	}
	return old
}

// replace makes b equal to source. It writes only what differs, and returns the counters among that.
func (m *Machine) replace(b *storedBook, source *Book) (changed []Key) {
	change := func(key Key, value Value) {
		m.set(b, key, value)
		if isCounter(key) {
			changed = append(changed, key)
		}
	}
	for key := range b.entries.all {
		if !source.entries.get(key).Exists() {
			change(key, Value{})
		}
	}
	for key, value := range source.entries.all {
		if b.entries.get(key) != value {
			change(key, value)
		}
	}
	if b.entries.len() == 0 {
		b.entries = entryMap{} // a map does not shrink
	}
	b.version = source.version
	m.saveVersion(b)
	return changed
}
