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

// combine returns a book with the records of a and b, on the branch of a. It may share their entries.
func combine(a, b *Book, now int64, policies Policies) *Book {
	a = a.inCurrentGenerations(now, policies)
	b = b.inCurrentGenerations(now, policies)
	result := *a
	switch {
	case overrules(&a.version, &b.version):
		return &result
	case overrules(&b.version, &a.version):
		result.entries = b.entries
		result.version = version{head: a.version.head}
	case a.version.includes(&b.version):
	case b.version.includes(&a.version) && !a.beganEmpty():
		result.entries = b.entries
		result.version.damaged = b.version.damaged
	default:
		// Each has records that the other lacks. Counts that they may have in common must not be added.
		result.entries = a.entries.clone()
		result.version.damaged = a.version.damaged || b.version.damaged
		for key, value := range b.entries.all {
			result.mergeEntry(key, value, now)
		}
		result.addUp(a, b, now, policies)
	}
	result.version.join(&b.version)
	return &result
}

// mergeEntry adds an entry of a book with other records. It keeps the closed periods of both.
func (b *Book) mergeEntry(key Key, value Value, now int64) {
	loser := Entry{key, value}
	own := b.entries.get(key)
	if key.Algorithm == kindDescriptions {
		b.put(key, mergedDescriptions(own, value, now))
		return
	}
	if key.Algorithm != kindUsage && outranks(key.Algorithm, value, own, now) {
		b.put(key, value)
		loser.Value = own
	}
	isEarlierPeriod := loser.End <= now && loser.End < b.entries.get(key).End
	if !loser.IsUsage() && !isEarlierPeriod {
		return
	}
	if merged, ok := b.mergedUsage(loser); ok {
		b.put(merged.Key, merged.Value)
	}
}

// overrules reports whether to drop the records that only the book with the version b has. They must be in
// doubt. Even then they are kept if that book can win whole, because a later epoch may have confirmed them.
func overrules(a, b *version) bool {
	canWinWhole := !b.damaged && b.includes(a)
	return !canWinWhole && !a.includes(b) && a.covers(b)
}

// outranks reports whether a merge prefers a to b, which may be absent.
func outranks(kind limiter.Algorithm, a, b Value, now int64) bool {
	samePeriod := kind.Windowed() && a.End == b.End
	ended := min(a.End, b.End) <= now && !samePeriod
	if ended || kind == kindCallID || a.Units == b.Units {
		return a.End > b.End
	}
	return a.Units > b.Units
}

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
