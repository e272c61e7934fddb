package ledger

import (
	"cmp"
	"maps"
	"slices"
)

// busyDivisor gives minBusy as a fraction of the entries that one key may have.
const busyDivisor = 128

// minBusy returns how many entries of a class a key can have without losing them before older ones of
// other keys. Most repeats follow within seconds, so a customer's latest IDs matter more than the single
// ID of an idle or invented key.
func (m *Machine) minBusy() int {
	return min(m.options.MaxCalls, maxPartitionCalls) / busyDivisor
}

// evictionCandidate is the entry of a call.
type evictionCandidate struct {
	Entry
	holding *holding
	made    int64 // see madeAt
}

// madeAt returns about when the call of an entry was made.
func madeAt(kind entryKind, value Value) int64 {
	switch kind {
	case kindCallID:
		return value.End - repeatWindow
	case kindTicket:
		return value.End - ticketLife
	case kindReceipt:
		return receiptCheckedAt(value)
	default:
		return value.End - receiptLife
	}
}

// isStale reports whether only a node that has long been unreachable can still send the call of c. Every
// process leaves a ticket in each partition that it has called, so stale ones can fill all the room.
func (c *evictionCandidate) isStale(now int64) bool {
	switch {
	case c.End <= now:
		return true
	case c.kind() == kindReceipt:
		return c.made+receiptLife+repeatWindow <= now
	case c.kind() == kindTicket:
		return c.made+repeatWindow <= now && !hasIntent(c.Value)
	default:
		return false
	}
}

// oldestFirst returns the entries of a class by age, and breaks ties in the same way in every run.
func oldestFirst(from []*holding, class callClass) []*evictionCandidate {
	n := 0
	for _, h := range from {
		n += h.calls[class]
	}
	all := make([]evictionCandidate, 0, n)
	for _, h := range from {
		for key, value := range h.entries.all {
			if kindOf(key).isCall() && classOf(kindOf(key), value) == class {
				all = append(all, evictionCandidate{Entry{key, value}, h, madeAt(kindOf(key), value)})
			}
		}
	}

	sorted := make([]*evictionCandidate, len(all))
	for i := range all {
		sorted[i] = &all[i]
	}
	slices.SortFunc(sorted, func(a, b *evictionCandidate) int {
		if a.made != b.made {
			return cmp.Compare(a.made, b.made)
		}
		return cmp.Compare(tieBreaker(a.Key), tieBreaker(b.Key))
	})
	return sorted
}

// firstToEvict returns the n candidates that are missed least: stale ones, then those that only a repeat can
// need, and last the receipts whose settlement or check has yet to arrive. candidates is from oldestFirst.
func firstToEvict(now int64, candidates []*evictionCandidate, n, minBusy int) []*evictionCandidate {
	var stale, finished, overdue, open, awaiting []*evictionCandidate
	for _, c := range candidates {
		awaitsCheck := c.kind() == kindReceipt && receiptFlagsOf(c.Value).has(receiptAwaitsCheck)
		switch {
		case awaitsCheck && c.isStale(now):
			// A long split may still end. But the share's node may be gone, so these must not displace open receipts.
			overdue = append(overdue, c)
		case awaitsCheck:
			awaiting = append(awaiting, c)
		case c.isStale(now):
			stale = append(stale, c)
		case isOpenReceipt(c.Key, c.Value):
			open = append(open, c)
		default:
			finished = append(finished, c)
		}
	}
	ordered := slices.Concat(stale, busyKeysFirst(finished, n-len(stale), minBusy), overdue)

	// The rest is needed at any age, so no key counts as idle. The caller learns of a settlement that
	// fails, but not of a check that is charged twice, so the open receipts go first.
	unfinished := slices.Concat(open, awaiting)
	ordered = append(ordered, busyKeysFirst(unfinished, n-len(ordered), 0)...)
	return ordered[:min(n, len(ordered))]
}

// busyKeysFirst moves about n candidates to the front: the first ones of the keys that have the most, as far
// as each of those keeps minBusy.
func busyKeysFirst(candidates []*evictionCandidate, n, minBusy int) []*evictionCandidate {
	callsOf := make(map[uint64]int)
	for _, c := range candidates {
		if c.kind() != kindTicket { // a ticket's call may be in flight, and of any key
			callsOf[c.Key.Subject.Lo]++
		}
	}

	keep := max(levelThatFrees(callsOf, n), minBusy)
	var ofBusyKeys, others []*evictionCandidate
	for _, c := range candidates {
		if c.kind() != kindTicket && callsOf[c.Key.Subject.Lo] > keep {
			callsOf[c.Key.Subject.Lo]--
			ofBusyKeys = append(ofBusyKeys, c)
		} else {
			others = append(others, c)
		}
	}
	return append(ofBusyKeys, others...)
}

// levelThatFrees returns the highest level to which the counts can be lowered, so that their sum falls by n.
func levelThatFrees(counts map[uint64]int, n int) (level int) {
	ascending := slices.Sorted(maps.Values(counts))

	// Lower the highest counts to a common level, and take in further ones for as long as they are above it.
	var sum, lowered int
	for _, count := range slices.Backward(ascending) {
		if count <= level {
			break
		}
		sum += count
		lowered++
		level = max(sum-n, 0) / lowered
	}
	return level
}
