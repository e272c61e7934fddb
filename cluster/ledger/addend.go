package ledger

import (
	"maps"
	"slices"
)

const (
	// addendLife is how long a book remembers what it has added from other clusters. A further copy of
	// their books that arrives later is merged by the higher count.
	addendLife = 7 * day
	// maxAddendBytes bounds that entry, which is stored and replicated whole.
	maxAddendBytes = 64 << 10
)

// addend is the usage that one cluster has contributed to a book. The book's counts are the sum of its
// addends. It stores all but the first, which is the remainder, and so is negative after a reset.
type addend struct {
	origin  origin
	version version
	used    map[periodID]int64
}

// mayOverlap reports whether a and other may both count some call.
func (a *addend) mayOverlap(other *addend) bool {
	damaged := a.version.damaged || other.version.damaged
	return damaged || a.origin.mayOverlap(other.origin) || a.version.sharesChain(&other.version)
}

// merge combines two copies of one cluster's usage, by the rules for whole books.
func (a *addend) merge(other *addend) {
	switch {
	case overrules(&a.version, &other.version):
		return
	case overrules(&other.version, &a.version):
		a.used = other.used
	case a.version.includes(&other.version):
	case other.version.includes(&a.version):
		a.used = other.used
	default:
		for id, used := range other.used {
			a.used[id] = max(a.used[id], used)
		}
	}
	a.version.join(&other.version)
	a.origin = a.origin.with(other.origin)
}

// mergeAddends returns one addend for each cluster that is in either list. It reports false if the lists
// divide the usage differently, as after one book has forgotten its addends.
func mergeAddends(own, others []*addend) (merged []*addend, ok bool) {
	merged = slices.Clone(own)
	copies := make(map[*addend]*addend)
	for _, other := range others {
		i := slices.IndexFunc(own, other.mayOverlap)
		switch {
		case i < 0:
			merged = append(merged, other)
		case copies[own[i]] != nil:
			return nil, false // one of own covers two of the others
		case slices.ContainsFunc(own[i+1:], other.mayOverlap):
			return nil, false // one of the others covers two of own
		default:
			copies[own[i]] = other
		}
	}
	for a, other := range copies {
		a.merge(other)
	}
	return merged, true
}

// addends divides the book's usage by the cluster that has counted it.
func (b *indexedBook) addends(originKey Key) []*addend {
	var stored []*addend
	if value := b.entries.get(addendsKey(originKey)); value.End > b.now {
		stored = addendsOf(value)
	}
	rest := &addend{origin: originOf(b.entries.get(originKey)), used: b.used()}
	positions := slices.Clone(b.version.positions())
	for _, a := range stored {
		for id, used := range a.used {
			rest.used[id] -= used
		}
		isOfAddend := func(p Position) bool { return p.hasRecords() && a.version.includes(&version{head: p}) }
		positions = slices.DeleteFunc(positions, isOfAddend)
	}
	rest.version = version{ancestors: positions, damaged: b.version.damaged}
	return append([]*addend{rest}, stored...)
}

// addendsValue returns the entry that stores addends, or none if they are too large.
func addendsValue(addends []*addend, now int64) Value {
	b := appendFields(nil, uint64(len(addends)))
	for _, a := range addends {
		b = a.origin.append(b)
		b = appendText(b, encodePositions(a.version.positions()))
		b = appendFields(b, uint64(len(a.used)))
		for _, id := range slices.SortedFunc(maps.Keys(a.used), periodID.compare) {
			b = appendFields(b, id.lo, id.tag, packDuration(id.end), uint64(a.used[id]))
		}
	}
	if len(b) > maxAddendBytes {
		return Value{}
	}
	return Value{End: now + addendLife, Extra: string(b)}
}

// addendsOf is the inverse of addendsValue.
func addendsOf(v Value) (addends []*addend) {
	f := fields{v.Extra}
	for n := f.next(); n > 0 && f.rest != ""; n-- {
		a := &addend{origin: f.origin(), used: make(map[periodID]int64)}
		a.version.ancestors = readPositions(f.text())
		for periods := f.next(); periods > 0 && f.rest != ""; periods-- {
			id := periodID{keyLimit{f.next(), f.next()}, unpackDuration(f.next())}
			a.used[id] = int64(f.next())
		}
		addends = append(addends, a)
	}
	return addends
}
