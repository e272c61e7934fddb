package ledger

import (
	"github.com/murmurate/murmurate/limiter"
)

// Book is the durable state of one partition. The zero value is an empty book.
type Book struct {
	version version
	entries entryMap
}

func (b *Book) put(key Key, value Value) { b.entries.put(key, value) }

// storedBook is a book on this node. Only the methods in this file change its entries, and they
// pass each change on to the disk.
type storedBook struct {
	Book
	partition int
	// kindBits is asideBit or 0.
	kindBits limiter.Algorithm
	// calls counts the entries of which isCall is true.
	calls callCounts
	// adjustments counts the IDs of adjustments.
	adjustments int
	// inserted counts the entries of the map, including those that were deleted from it.
	inserted int
	// mayHaveSuperseded is set if the owner should look for counters that a policy's reset has left behind.
	mayHaveSuperseded bool
	// sweepAt is when to look for expired entries next, or 0 if none expires.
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

// set changes an entry of b, and returns its previous value.
func (m *Machine) set(b *storedBook, key Key, value Value) Value {
	old := m.setInMemory(b, key, value)
	switch {
	case old == value:
		return old
	case key.Algorithm.Windowed() && old.End != value.End:
		m.periodChanged(b, key, old, value)
	case isPeriod(key.Algorithm) && !value.Exists():
		value.End = old.End // the disk finds a Period by its end
	}
	key.Algorithm |= b.kindBits
	m.disk.next.put(key, value.external())
	return old
}

// setInMemory is set without the write.
func (m *Machine) setInMemory(b *storedBook, key Key, value Value) Value {
	before := b.entries.len()
	old := b.entries.put(key, value)
	if old == value {
		return old
	}
	added := b.entries.len() - before
	if key.Algorithm.Windowed() {
		m.counters += added
		m.keptRoom.update(old, value)
		b.mayHaveSuperseded = b.mayHaveSuperseded || m.isSuperseded(key, value)
	} else if isCall(key.Algorithm) {
		b.calls.add(key.Algorithm, old, -1)
		b.calls.add(key.Algorithm, value, 1)
		m.calls += added
	}
	if key.Algorithm == kindAdjustment {
		b.adjustments += added
		m.adjustments += added
	}
	if key.Algorithm == kindTicket && b.kindBits == 0 {
		m.indexIntent(key, old, value)
	}
	if key.Algorithm == kindUsage && hasKeyText(value) {
		m.hasSeenKeys = true
	}
	if key.Algorithm == kindEvent && b.kindBits == 0 {
		m.events.update(b.partition, key, added)
	}
	if value.Exists() {
		b.inserted += added
		m.sweepBy(b, m.expiryOf(b, key, value))
	} else if b.isSparse() {
		m.sweepBy(b, atOnce)
	}
	if isPeriod(key.Algorithm) && b.kindBits == 0 {
		m.history.indexFuture(key, old, value)
	}
	return old
}

// replace makes b equal to source. It writes only what differs, and returns the counters among that.
func (m *Machine) replace(b *storedBook, source *Book) (changed []Key) {
	change := func(key Key, value Value) {
		m.set(b, key, value)
		if key.Algorithm.Windowed() {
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
