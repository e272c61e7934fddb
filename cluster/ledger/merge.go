package ledger

// combine returns a book with the records of a and b, on the branch of a. It may share their entries.
// The cases are those of the table under "Versions" in design/ledger.md.
func combine(a, b *Book, now int64, policies Policies) *Book {
	a = a.inCurrentGenerations(now, policies)
	b = b.inCurrentGenerations(now, policies)
	result := *a
	switch {
	case overrules(&a.version, &b.version):
		return &result // the version must not claim the records that are dropped
	case overrules(&b.version, &a.version):
		result.entries = b.entries
		result.version = version{head: a.version.head}
	case a.version.includes(&b.version):
		// b has nothing to add.
	case b.version.includes(&a.version) && !a.beganEmpty():
		// A book that began empty has no record, but must keep its origin, so it takes the next case.
		result.entries = b.entries
		result.version.damaged = b.version.damaged
	default:
		// Each has records that the other lacks. Counts that they may have in common must not be added.
		result.entries = a.entries.clone()
		result.version.damaged = a.version.damaged || b.version.damaged
		for key, value := range b.entries.all {
			result.mergeEntry(key, value, now)
		}
		result.addSeparateUsage(a, b, now, policies)
	}
	result.version.join(&b.version)
	return &result
}

// mergeEntry adds an entry of a book with other records. It keeps the closed periods of both.
func (b *Book) mergeEntry(key Key, value Value, now int64) {
	own := b.entries.get(key)
	switch kind := kindOf(key); kind {
	case kindDescriptions:
		b.put(key, mergedDescriptions(own, value, now))
	case kindUsage:
		b.mergeUsage(Entry{key, value})
	default:
		winner, loser := own, value
		if outranks(kind, value, own, now) {
			winner, loser = value, own
			b.put(key, winner)
		}

		// One book has opened the counter's next period, and the other has not.
		isEarlierPeriod := loser.End <= now && loser.End < winner.End
		if isEarlierPeriod {
			b.mergeUsage(Entry{key, loser})
		}
	}
}

// mergeUsage stores the result of mergedUsage, if there is one.
func (b *Book) mergeUsage(e Entry) {
	if merged, ok := b.mergedUsage(e); ok {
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
func outranks(kind entryKind, a, b Value, now int64) bool {
	samePeriod := kind.isCounter() && a.End == b.End
	oneHasEnded := min(a.End, b.End) <= now && !samePeriod
	hasRank := kind != kindCallID // an ID has a digest there
	if oneHasEnded || !hasRank || a.rank() == b.rank() {
		return a.End > b.End
	}
	return a.rank() > b.rank()
}
