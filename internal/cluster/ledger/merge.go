package ledger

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
		result.addSeparateUsage(a, b, now, policies)
	}
	result.version.join(&b.version)
	return &result
}

// mergeEntry adds an entry of a book with other records. It keeps the closed periods of both.
func (b *Book) mergeEntry(key Key, value Value, now int64) {
	loser := Entry{key, value}
	own := b.entries.get(key)
	if kindOf(key) == kindDescriptions {
		b.put(key, mergedDescriptions(own, value, now))
		return
	}
	if kindOf(key) != kindUsage && outranks(kindOf(key), value, own, now) {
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
func outranks(kind entryKind, a, b Value, now int64) bool {
	samePeriod := kind.isCounter() && a.End == b.End
	oneHasEnded := min(a.End, b.End) <= now && !samePeriod
	hasRank := kind != kindCallID // an ID has a digest there
	if oneHasEnded || !hasRank || a.rank() == b.rank() {
		return a.End > b.End
	}
	return a.rank() > b.rank()
}
