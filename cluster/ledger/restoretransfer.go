package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Two clusters can move the same usage between the spellings of a key: the old one before its last backup, and the
// new one after it has restored an earlier backup. The running totals (transfer.go) show how much that is. So a
// backup's totals come with the counters of their key, and are restored before them.

// IsTransfer reports whether e is a running total of a transfer. [Value.Scope] and [Value.WithScope] apply to it.
func (e Entry) IsTransfer() bool { return e.kind() == kindTransfer }

// restoreTotals gives each running total the higher of its own units and the backup's.
func (r *restoration) restoreTotals(entries []Entry) {
	for _, e := range entries {
		if !e.IsTransfer() {
			continue
		}
		r.totals[e.Key.Subject.Lo] = append(r.totals[e.Key.Subject.Lo], e)
		saved := transferTotalOf(e.Value)
		own := transferTotalOf(r.get(e.Key))
		isHigher := saved.units > own.units
		if saved.isOfSource() && r.repeatRelease(e.Key, saved) {
			isHigher = saved.units >= own.units // the chronology may no longer show the book's own release
		}
		saved.unrestored = own.unrestored // it describes the book, and not the backup's
		if isHigher && saved != own {
			r.set(e.Key, saved.value())
		}
	}
}

// repeatRelease subtracts from the book's count of a source what only the backup has released, because the backup's
// destination has those units. It reports whether it has changed the chronology.
func (r *restoration) repeatRelease(totalKey Key, saved transferTotal) bool {
	key := Key{Subject: totalKey.Subject, Tag: saved.tag, Algorithm: saved.algorithm}
	account := usageKey(key, r.m.policies(saved.scope.Policy).Salt)
	listed := usageOf(r.get(account), nil)
	counter := r.get(key)
	info, hasInfo := periodInfoOf(counter)

	p := info.UsagePeriod
	inCounter := counter.End == saved.end
	i, isListed := listed.find(saved.end)
	if !inCounter {
		if !isListed || !listed.periods[i].hasFigures() {
			return false
		}
		p = listed.periods[i]
	}
	t := p.readChronology(nil)
	if saved.hasStepIn(&t) || (saved.mayBeInSummaryOf(&t) && t.summary.subtracted >= saved.units) {
		return false
	}

	missing := max(saved.units-r.released(totalKey, &t), 0)
	taken := min(missing, p.Used)
	if id := (periodID{limitOf(key), p.End}); r.isFromEarlierCluster() && r.began < p.End {
		inherited := r.inheritance(id)
		taken = min(taken, inherited.total()) // the rest is this cluster's own usage
		r.set(inheritedKey(id), inherited.with(savedCount{r.from, saved.units}).value())
	}

	// A restore repeats the book's subtractions in a backup's count. It tells steps apart by their times, which
	// differ between the clusters, so it would repeat a release that the backup has too. A summary goes by its sum.
	p.Used -= taken
	t.fit(p.Used, p.Count)
	t.shorten(0)
	t.summary.subtracted += missing
	t.summary.until = max(t.summary.until, saved.subtractedAt)
	p.setChronology(&t)

	staysInCounter := inCounter && p.Used > 0
	switch {
	case staysInCounter:
		counter.Units = p.Used
		if hasInfo {
			info.UsagePeriod = p
			counter = counter.withPeriodInfo(info)
		}
		r.setAndPin(key, counter)
	case inCounter:
		r.releaseKey(Entry{key, counter})
		r.setAndPin(key, Value{})
	}

	alsoListed := isListed && listed.periods[i].hasFigures()
	if !staysInCounter || alsoListed {
		listed = usageOf(r.get(account), nil)
		listed.merge(usageEntry{policy: saved.scope.Policy, currency: info.currency})
		listed.replace(p)
		r.set(account, listed.value())
	}
	return true
}

// releasedFrom returns what the backup has released of its counter e. An inheritance includes that, or a backup from
// before the move would seem to have further calls.
func (r *restoration) releasedFrom(e Entry) (units int64) {
	for _, entry := range r.totals[e.Key.Subject.Lo] {
		saved := transferTotalOf(entry.Value)
		if saved.isOfSource() && entry.Key.Subject == e.Key.Subject && saved.tag == e.Key.Tag && saved.end == e.End {
			units += saved.units
		}
	}
	return units
}

// takeReceived returns how many of the units that the backup's counter e brings have reached the book by a transfer
// of its own. From then on they count as restored.
func (r *restoration) takeReceived(e Entry, units int64) (taken int64) {
	for _, entry := range r.totals[e.Key.Subject.Lo] {
		saved := transferTotalOf(entry.Value)
		if !r.countsIn(saved, e.Key.Tag) {
			continue
		}
		own := transferTotalOf(r.get(entry.Key))

		// The totals of both clusters count the source's units in the same order. The book has received a
		// range of them itself, and the backup has those up to its total.
		common := min(saved.units-own.unrestored.from, own.unrestored.units, units-taken)
		if common > 0 {
			taken += common
			own.unrestored.from += common
			own.unrestored.units -= common
			r.set(entry.Key, own.value())
		}
	}
	return taken
}

// countsIn reports whether the units of a total count in the limit with a tag, or can spill to it.
func (r *restoration) countsIn(total transferTotal, tag uint64) bool {
	spillsTo := r.m.policies(total.scope.Policy).SpillsTo
	cascade := []uint64{total.tag}
	for next := spillsTo[total.tag]; next != nil && len(cascade) < limiter.MaxCharges; next = spillsTo[next.Tag()] {
		cascade = append(cascade, next.Tag())
	}
	return slices.Contains(cascade, tag)
}
