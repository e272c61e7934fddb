package ledger

import (
	"cmp"
	"slices"
)

// MaxUsagePeriods is how many closed periods of a counter are kept at most.
const MaxUsagePeriods = 1000

// maxListedPeriods includes the open period.
const maxListedPeriods = MaxUsagePeriods + 1

// usageEntry is a decoded kindUsage entry: the closed periods of a counter, and its key if that is stored.
// It is filed under the key's fingerprint, so it outlasts a reset of the whole policy. The entry has the
// policy in Units, and never expires. The sweep deletes its periods, and with the last of them the entry.
//
// An open period is in the counter. It is listed here too, without usage, to record a reset, or to keep
// the key or a chronology.
type usageEntry struct {
	// policy is the Scope.Policy of the counter.
	policy        uint64
	key, currency string
	// periods is sorted by End.
	periods []UsagePeriod
	// later has the fields of a later release.
	later string
}

// packedPeriod has the stored numbers of a period. A bit mask says which of them differ from those of the
// period before, and only they follow it. So a month takes about six bytes.
type packedPeriod [8]uint64

func (p UsagePeriod) pack(previousEnd int64) packedPeriod {
	return packedPeriod{
		packDuration(p.End - previousEnd), packDuration(p.End - p.Start), packDuration(p.Following),
		uint64(p.Used), uint64(p.Count), uint64(p.Anchor), packDuration(p.keep), uint64(p.resetAt),
	}
}

func (n *packedPeriod) unpack(previousEnd int64) UsagePeriod {
	end := previousEnd + unpackDuration(n[0])
	return UsagePeriod{
		End: end, Start: end - unpackDuration(n[1]), Following: unpackDuration(n[2]),
		Used: int64(n[3]), Count: int64(n[4]), Anchor: int64(n[5]), keep: unpackDuration(n[6]), resetAt: int64(n[7]),
	}
}

// periods yields the periods that follow the key and the currency.
func (f *fields) periods(yield func(UsagePeriod) bool) {
	var numbers packedPeriod
	var p UsagePeriod
	for range min(f.next(), maxListedPeriods) {
		changed := f.next()
		for i := range numbers {
			if changed&(1<<i) != 0 {
				numbers[i] = f.next()
			}
		}
		p = numbers.unpack(p.End)
		if !yield(p) {
			return
		}
	}
}

// usageOf decodes an entry, which may be absent. It appends the periods to buf.
func usageOf(v Value, buf []UsagePeriod) usageEntry {
	f := fields{v.Extra}
	u := usageEntry{policy: usagePolicyOf(v), key: f.text(), currency: f.text(), periods: buf}
	for p := range f.periods {
		u.periods = append(u.periods, p)
	}
	for range min(f.next(), maxListedPeriods) {
		i, found := u.find(unpackDuration(f.next()))
		stored := f.storedChronology()
		if found { // release 0.4 deletes a period without its chronology
			u.periods[i].stored = stored
		}
	}
	f.tiers(u.periods)
	u.later = f.rest
	return u
}

// oldestPeriod decodes only the first period of an entry.
func oldestPeriod(v Value) UsagePeriod {
	f := fields{v.Extra}
	f.text() // the key
	f.text() // the currency
	for p := range f.periods {
		return p
	}
	return UsagePeriod{}
}

// hasKeyText reports whether a usage entry stores its key.
func hasKeyText(v Value) bool {
	f := fields{v.Extra}
	return f.text() != ""
}

func (u *usageEntry) value() Value {
	if len(u.periods) == 0 {
		return Value{}
	}
	periods := u.periods
	if len(periods) > maxListedPeriods {
		periods = periods[len(periods)-maxListedPeriods:]
	}

	var buf [256]byte
	b := appendText(buf[:0], u.key)
	b = appendText(b, u.currency)
	b = appendPeriods(b, periods)
	hasFurtherFields := u.later != "" || slices.ContainsFunc(periods, func(p UsagePeriod) bool { return p.Tier != "" })
	if chronologies, count := encodeChronologies(periods); count > 0 || hasFurtherFields {
		b = appendFields(b, count)
		b = append(b, chronologies...)
	}
	if hasFurtherFields {
		b = appendTiers(b, periods)
	}
	return Value{End: never, Units: int64(u.policy), Extra: string(b) + u.later}
}

// appendPeriods is the inverse of [fields.periods].
func appendPeriods(b []byte, periods []UsagePeriod) []byte {
	b = appendFields(b, uint64(len(periods)))
	var previous packedPeriod
	var previousEnd int64
	for _, p := range periods {
		numbers := p.pack(previousEnd)
		var mask uint64
		changed := make([]uint64, 0, len(numbers))
		for i, n := range numbers {
			if n != previous[i] {
				mask |= 1 << i
				changed = append(changed, n)
			}
		}
		b = appendFields(b, mask)
		b = appendFields(b, changed...)
		previous = numbers
		previousEnd = p.End
	}
	return b
}

// detailedPeriods is how many of an entry's periods keep the steps of their chronologies.
const detailedPeriods = 4

// encodeChronologies returns the chronologies of some periods, each after its End. Late calls are rare in
// older periods, so those keep only what their figures need.
func encodeChronologies(periods []UsagePeriod) (b []byte, count uint64) {
	hasLaterUsage := false
	for i, p := range slices.Backward(periods) {
		if hasLaterUsage {
			p.stored.single = 0
		}
		hasLaterUsage = hasLaterUsage || p.Used > 0

		isOld := i < len(periods)-detailedPeriods
		if isOld && p.stored.hasSteps() {
			t := p.readChronology(nil)
			t.shorten(0)
			p.setChronology(&t)
		}
		if p.stored.exists() {
			b = appendFields(b, packDuration(p.End))
			b = p.stored.append(b)
			count++
		}
	}
	return b, count
}

// find returns the index that the period with the given end has, or would have.
func (u *usageEntry) find(end int64) (i int, found bool) {
	return slices.BinarySearchFunc(u.periods, end, func(p UsagePeriod, end int64) int { return cmp.Compare(p.End, end) })
}

// add adds a period, or merges it with the one that has its end. It returns the result.
func (u *usageEntry) add(p UsagePeriod) *UsagePeriod {
	i, found := u.find(p.End)
	if found {
		u.periods[i] = u.periods[i].mergedWith(p)
	} else {
		u.periods = slices.Insert(u.periods, i, p)
	}
	return &u.periods[i]
}

// replace is like add, but p has the period's usage, count and chronology.
func (u *usageEntry) replace(p UsagePeriod) {
	listed := u.add(p)
	p.keep = listed.keep
	p.resetAt = listed.resetAt
	*listed = p
}

// merge adds what another entry of the same counter has.
func (u *usageEntry) merge(other usageEntry) {
	u.policy = cmp.Or(u.policy, other.policy)
	u.key = cmp.Or(u.key, other.key)
	u.currency = cmp.Or(u.currency, other.currency)
	u.later = cmp.Or(u.later, other.later)
	for _, p := range other.periods {
		u.add(p)
	}
}

// mergedUsage returns the book's usage entry for e, with the periods of e added. e is a usage entry, or
// a counter whose period is over. ok is false for any other entry, and for a counter without periodInfo.
func (b *Book) mergedUsage(e Entry) (merged Entry, ok bool) {
	var added usageEntry
	switch {
	case e.IsUsage():
		merged.Key = e.Key
		added = usageOf(e.Value, nil)
	case isCounter(e.Key):
		info, found := periodInfoOf(e.Value)
		if !found || info.Used <= 0 {
			return merged, false
		}
		merged.Key = usageKey(e.Key, info.salt)
		added = usageEntry{policy: scopeOf(e.Value).Policy, currency: info.currency, periods: []UsagePeriod{info.UsagePeriod}}
	default:
		return merged, false
	}
	u := usageOf(b.entries.get(merged.Key), nil)
	u.merge(added)
	merged.Value = u.value()
	return merged, true
}

func (u *usageEntry) hasUsage() bool {
	return slices.ContainsFunc(u.periods, func(p UsagePeriod) bool { return p.Used > 0 })
}

// usagePolicyOf returns the Scope.Policy of a usage entry.
func usagePolicyOf(v Value) uint64 { return uint64(v.Units) }
