package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// A period that was open when its cluster began can have usage of earlier clusters, from their backups. The
// book records how much, for as long as it has the period, so that no further backup adds those calls again.

// The tags of the entries of kindOrigin that concern restores. No release saves or restores that kind, except
// that a backup has the sources.
const (
	tagAccounted = 2
	tagSource    = 3
	tagInherited = 4
)

// accountedKey returns the key of the entry that says which origin the last restore has left (source.go).
func accountedKey(originKey Key) Key { return newKey(kindOrigin, originKey.Subject, tagAccounted) }

func sourceKey(subject limiter.Subject) Key {
	return newKey(kindOrigin, limiter.Subject{Lo: subject.Lo}, tagSource)
}

func inheritedKey(id periodID) Key {
	subject := limiter.Subject{Hi: hashOf(id.lo, id.tag, uint64(id.end)), Lo: id.lo}
	return newKey(kindOrigin, subject, tagInherited)
}

func isInheritedKey(key Key) bool { return kindOf(key) == kindOrigin && key.Tag == tagInherited }

// maxSavedCounts bounds the counts of one inheritance.
const maxSavedCounts = 8

// savedCount is what one backup has had of a period.
type savedCount struct {
	Source
	used int64
}

// inheritance is the decoded entry of what a period has got from backups. The entry has its total in Units.
type inheritance struct {
	// end is that of the period. If its usage has moved to another period, it is the end of that one.
	end int64
	// counts is sorted by Until.
	counts []savedCount
}

func inheritanceOf(v Value) (in inheritance) {
	f := fields{v.Extra}
	in.end = int64(f.next())
	for range min(f.next(), maxSavedCounts) {
		in.counts = append(in.counts, savedCount{Source: f.source(), used: int64(f.next())})
	}
	return in
}

// value returns an entry that never expires, or release 0.7 would delete it. This release goes by inheritanceEnd.
func (in inheritance) value() Value {
	b := appendFields(nil, uint64(in.end), uint64(len(in.counts)))
	for _, c := range in.counts {
		b = appendFields(c.append(b), uint64(c.used))
	}
	return Value{End: never, Units: in.total(), Extra: string(b)}
}

func inheritanceEnd(v Value) int64 {
	f := fields{v.Extra}
	return int64(f.next())
}

// total returns the highest sum of counts that have no call in common. Of two backups of one cluster
// that is the higher, and of two clusters that have followed each other without a restore it is both.
func (in inheritance) total() (total int64) {
	endingWith := make([]int64, len(in.counts))
	for i, c := range in.counts {
		var before int64
		for j, earlier := range in.counts[:i] {
			if earlier.Until < c.Since {
				before = max(before, endingWith[j])
			}
		}
		endingWith[i] = min(before+c.used, maxUnits)
		total = max(total, endingWith[i])
	}
	return total
}

// with returns in with further counts.
func (in inheritance) with(counts ...savedCount) inheritance {
	in.counts = slices.Clone(in.counts)
	for _, c := range counts {
		isNoBetter := func(own savedCount) bool { return c.Since <= own.Since && own.Until <= c.Until && c.used <= own.used }
		if !slices.ContainsFunc(in.counts, isNoBetter) {
			in.counts = append(in.counts, c)
		}
	}
	slices.SortStableFunc(in.counts, func(a, b savedCount) int { return cmp.Compare(a.Until, b.Until) })
	if n := len(in.counts); n > maxSavedCounts {
		// One count that overlaps with all of them stands in. It can only keep a later backup from being added.
		in.counts = []savedCount{{Source: Source{Until: in.counts[n-1].Until}, used: in.total()}}
	}
	return in
}

// inheritance returns that of a period. A count that was not durable when it was saved has no tag, and so
// may belong to any limit of its key.
func (d *draft) inheritance(id periodID) inheritance {
	own := inheritanceOf(d.get(inheritedKey(id)))
	own.end = id.end
	id.tag = 0
	return own.with(inheritanceOf(d.get(inheritedKey(id))).counts...)
}

// hasMoved reports whether a restore has moved the usage of a period to one with another end.
func (d *draft) hasMoved(id periodID) bool {
	stored := d.get(inheritedKey(id))
	return stored.Exists() && inheritanceEnd(stored) != id.end
}

// oldestEnds has the end of the oldest period of each Subject.Lo in a book. It is filled when it is first needed.
type oldestEnds map[uint64]int64

// lastsWithPeriods returns a time up to which an entry lasts, and afterwards while its key has a period that had ended
// by then. ok is false if the entry expires by itself.
func lastsWithPeriods(key Key, value Value) (end int64, ok bool) {
	switch {
	case isInheritedKey(key):
		return inheritanceEnd(value), true
	case kindOf(key) == kindTransfer:
		// Until ticketLife after the period, an intent can still complete the transfer.
		return min(transferTotalOf(value).end, never-ticketLife) + ticketLife, true
	default:
		return 0, false
	}
}

// needs reports whether an entry of b is deleted with a period that b may still have.
func (ends *oldestEnds) needs(b *Book, key Key, value Value) bool {
	end, ok := lastsWithPeriods(key, value)
	if !ok {
		return false
	}
	if *ends == nil {
		*ends = make(oldestEnds)
		for key, value := range b.entries.all {
			if kindOf(key) == kindUsage {
				(*ends)[key.Subject.Lo] = earlierOf((*ends)[key.Subject.Lo], oldestPeriod(value).End)
			} else if isCounter(key) {
				(*ends)[key.Subject.Lo] = earlierOf((*ends)[key.Subject.Lo], value.End)
			}
		}
	}
	oldest, found := (*ends)[key.Subject.Lo]
	return found && oldest <= end
}
