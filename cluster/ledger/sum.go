package ledger

import "cmp"

// An empty node that reaches no seed cannot tell whether it is the first, so it starts a cluster. If that
// later meets another, their books have counted different calls, and the usage is the sum of both.

// addSeparateUsage corrects b, which has the higher counts of own and other, for usage that separate clusters have counted.
func (b *Book) addSeparateUsage(own, other *Book, now int64, policies Policies) {
	key := cmp.Or(own.findOriginKey(), other.findOriginKey())
	if key == (Key{}) {
		return // without an origin, nothing shows that the books are separate
	}
	ownOrigin := originOf(own.entries.get(key))
	otherOrigin := originOf(other.entries.get(key))
	b.put(key, ownOrigin.with(otherOrigin).value())
	b.put(addendsKey(key), Value{})

	first := own.indexed(now)
	second := other.indexed(now)
	ownAddends := first.addends(key)
	otherAddends := second.addends(key)
	addends, ok := mergeAddends(ownAddends, otherAddends)
	if !ok || len(addends) == 1 {
		return // the books may count the same calls, so the higher counts stand
	}

	// If the books have no cluster in common, neither has been added to the other yet. Correct the calls that
	// have reached both, once. The first addend is the remainder, so the corrections go there.
	meetForFirstTime := len(addends) == len(ownAddends)+len(otherAddends)
	if meetForFirstTime {
		first.applySettlements(other, addends[0].used)
		second.applySettlements(own, addends[0].used)
		removeRepeats(first, second, addends[0].used)
	}

	older := own
	if otherOrigin.began < ownOrigin.began {
		older = other
	}
	b.keepOpenPeriodsOf(older, now)
	sum := b.indexed(now)
	sums := make(periodSums)
	for _, a := range addends {
		a.used = sum.inOwnPeriods(a.used)
		for id, used := range a.used {
			sums.of(id).used += used
		}
	}
	for _, book := range [...]*indexedBook{first, second} {
		for id, p := range book.periods() {
			id = sum.ownPeriod(id)
			sums.of(id).include(p, meetForFirstTime)
		}
	}
	b.setSums(sums, now, policies)
	sum.adoptReceipts(first)
	sum.adoptReceipts(second)
	b.put(addendsKey(key), addendsValue(addends[1:], now))
}

// keepOpenPeriodsOf takes the open periods and their limits from the older book. The new cluster had none of the
// overrides, and so knew neither a key's plan nor its billing day.
func (b *Book) keepOpenPeriodsOf(older *Book, now int64) {
	for key, value := range older.entries.all {
		isCurrent := isCounter(key) && (value.End > now || value.End == b.entries.get(key).End)
		if isCurrent || kindOf(key) == kindReceiptsSince {
			b.put(key, value)
		}
	}
}

// indexedBook finds a book's entries without the salt of their policy, which differs between two
// clusters if one has reset the policy.
type indexedBook struct {
	*Book
	now int64
	// open has the counters of open periods, each in its latest generation.
	open map[keyLimit]Entry
	// lastReset has the latest reset of each counter.
	lastReset map[keyLimit]resetEntry
}

func (b *Book) indexed(now int64) *indexedBook {
	x := &indexedBook{Book: b, now: now, open: make(map[keyLimit]Entry), lastReset: b.resets()}
	for key, value := range b.entries.all {
		limit := limitOf(key)
		isOpen := isCounter(key) && value.End > now
		if isOpen && scopeOf(value).Generation >= scopeOf(x.open[limit].Value).Generation {
			x.open[limit] = Entry{key, value}
		}
	}
	return x
}

// periods returns those that have usage or a chronology.
func (b *indexedBook) periods() map[periodID]UsagePeriod {
	all := make(map[periodID]UsagePeriod)
	for key, value := range b.entries.all {
		var periods []UsagePeriod
		switch {
		case kindOf(key) == kindUsage:
			periods = usageOf(value, nil).periods
		case !isCounter(key):
			continue
		case value.End <= b.now || b.open[limitOf(key)].Key == key: // a policy's reset has cleared any other
			info, _ := periodInfoOf(value)
			periods = append(periods, info.UsagePeriod)
		}
		for _, p := range periods {
			// After a restore or a merge, a period can be both in its counter and in the usage entry.
			id := periodID{limitOf(key), p.End}
			known, found := all[id]
			if p.Used > known.Used || (!found && p.stored.hasSteps()) {
				all[id] = p
			}
		}
	}
	return all
}

// periodsByLimit returns the periods that have usage.
func (b *indexedBook) periodsByLimit() map[keyLimit][]UsagePeriod {
	byLimit := make(map[keyLimit][]UsagePeriod)
	for id, p := range b.periods() {
		if p.Used > 0 {
			byLimit[id.keyLimit] = append(byLimit[id.keyLimit], p)
		}
	}
	return byLimit
}

// used returns the usage of every period.
func (b *indexedBook) used() map[periodID]int64 {
	used := make(map[periodID]int64)
	for id, p := range b.periods() {
		used[id] = p.Used
	}
	return used
}

// ownPeriod returns the period in which b counts the usage of id. A counter has only one open period.
func (b *indexedBook) ownPeriod(id periodID) periodID {
	if counter, found := b.open[id.keyLimit]; found && id.end > b.now {
		id.end = counter.End
	}
	return id
}

func (b *indexedBook) inOwnPeriods(used map[periodID]int64) map[periodID]int64 {
	moved := make(map[periodID]int64, len(used))
	for id, units := range used {
		moved[b.ownPeriod(id)] += units
	}
	return moved
}
