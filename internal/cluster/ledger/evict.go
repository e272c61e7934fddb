package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// An owner that has too many IDs and receipts drops the oldest, and first those of busy keys. So a
// flood of a few keys costs only those, and no check is refused for lack of room. evictorder.go has the order.

const (
	// maxPartitionCalls keeps a partition's snapshot small enough to send.
	maxPartitionCalls = 1 << 16
	// Each search drops at least one in shedDivisor of the entries that it reads, so that it is seldom repeated.
	shedDivisor = 16
	// spareDivisor gives the part of the room that spare receipts keep.
	spareDivisor = 16
)

// worth says what is lost with the entry of a call.
type worth uint8

const (
	// Without a spare receipt, a repeat that a share has admitted can count twice.
	spare worth = iota
	// Without an ID, a ticket or the mark of a settlement, any repeat can.
	guardsRepeats
	// Without any other receipt, its settlement fails.
	needed
)

func worthOf(kind entryKind, value Value) worth {
	switch {
	case kind == kindCallID || kind == kindTicket || kind == kindMarkedSettlement:
		return guardsRepeats
	case kind == kindReceipt && receiptFlagsOf(value).has(receiptSpare):
		return spare
	default:
		return needed
	}
}

// callCounts counts the entries of calls by their worth.
type callCounts [needed + 1]int

func (c *callCounts) add(kind entryKind, value Value, n int) {
	if value.Exists() {
		c[worthOf(kind, value)] += n
	}
}

func (c *callCounts) total() int { return c[spare] + c[guardsRepeats] + c[needed] }

// toShed divides n entries to drop among the worths. Each worth keeps its part of the room, even if n is
// large, as it is after a takeover. So a flood of IDs does not cost open receipts, nor the reverse.
func (c *callCounts) toShed(n int) (drop callCounts) {
	room := c.total() - n

	// The latest spare receipts stay, because a share may be about to deliver a repeat of their calls.
	surplus := max(c[spare]-room/spareDivisor, 0)
	drop[spare] = min(surplus, n)
	n -= drop[spare]

	half := (c[guardsRepeats] + c[needed] - n) / 2
	surplus = max(c[guardsRepeats]-half, 0)
	drop[guardsRepeats] = min(surplus, n)
	drop[needed] = n - drop[guardsRepeats]
	return drop
}

// droppedValue returns an entry of kindDroppedUntil that expires at end. It says that calls which were made
// up to the time until may have lost their entries.
func droppedValue(until, end int64) Value { return Value{End: end, Units: until} }

// droppedUntilOf returns that time, or 0 if the entry is absent.
func droppedUntilOf(v Value) int64 { return v.Units }

// mayOwn is a quick test that is true of each partition for which begin succeeds.
func (m *Machine) mayOwn(p int) bool { return m.o.Alone || m.o.Table.Has(p) }

// shed drops entries of the partitions that this node owns, if they exceed the bounds.
func (m *Machine) shed(now limiter.Instant) {
	if m.calls <= min(m.o.MaxCalls, maxPartitionCalls) {
		return
	}
	var owned []*holding
	var all callCounts
	for p, h := range m.holdings {
		if h == nil || !m.mayOwn(p) {
			continue
		}
		if excess := h.calls.total() - maxPartitionCalls; excess > 0 {
			m.shedFrom(now, []*holding{h}, h.calls.toShed(excess))
		}
		owned = append(owned, h)
		for w, n := range h.calls {
			all[w] += n
		}
	}
	if excess := all.total() - m.o.MaxCalls; excess > 0 {
		const headroom = 256 // the next few sweeps then have nothing to do
		m.shedFrom(now, owned, all.toShed(excess+m.o.MaxCalls/headroom))
	}
}

// shedFrom drops at least so many entries of each worth from some partitions.
func (m *Machine) shedFrom(now limiter.Instant, owned []*holding, drop callCounts) {
	for w := range needed + 1 {
		if n := drop[w]; n > 0 {
			m.shedWorth(now, m.partitionsToSearch(owned, w, n), w, n)
		}
	}
}

// partitionsToSearch returns where to look for n entries of a worth, because reading all partitions would
// hold the lock for too long. The largest have the busy keys. Old entries can be anywhere, so the others
// take turns.
func (m *Machine) partitionsToSearch(owned []*holding, w worth, n int) []*holding {
	enough := func(from []*holding) []*holding {
		entries := 0
		for i, h := range from {
			entries += h.calls[w]
			if entries >= n*shedDivisor/2 {
				return from[:i+1]
			}
		}
		return from
	}

	next, _ := slices.BinarySearchFunc(owned, m.nextToShed, func(h *holding, p int) int { return h.partition - p })
	rotated := slices.Concat(owned[next:], owned[:next])
	inTurn := enough(rotated)
	m.nextToShed = inTurn[len(inTurn)-1].partition + 1

	rest := rotated[len(inTurn):]
	slices.SortFunc(rest, func(a, b *holding) int { return cmp.Or(b.calls[w]-a.calls[w], a.partition-b.partition) })
	return slices.Concat(inTurn, enough(rest))
}

// shedWorth drops at least n entries of a worth from some partitions, if they have that many.
func (m *Machine) shedWorth(now limiter.Instant, from []*holding, w worth, n int) {
	candidates := oldestFirst(from, w)
	n = max(n, len(candidates)/shedDivisor)
	keys := make(map[*holding][]Key)
	for _, c := range firstToShed(now.Wall, candidates, n, m.minBusy(w)) {
		keys[c.holding] = append(keys[c.holding], c.Key)
	}
	for _, h := range from {
		if len(keys[h]) > 0 {
			m.dropCalls(now, h, w, keys[h])
		}
	}
}

// dropCalls deletes entries of a worth from a partition in one record, which also says up to when
// receipts and tickets may be missing.
func (m *Machine) dropCalls(now limiter.Instant, h *holding, w worth, keys []Key) {
	d, err := m.begin(now, h.partition)
	if err != nil {
		return
	}
	droppedUntil := make(map[uint64]int64)
	for _, key := range keys {
		if (w == needed && kindOf(key) == kindReceipt) || kindOf(key) == kindTicket {
			lo := key.Subject.Lo
			made := min(madeAt(kindOf(key), d.get(key)), now.Wall+clockMargin) // a share's ticket seems newer than it is
			droppedUntil[lo] = max(droppedUntil[lo], made+int64(time.Millisecond))
		}
		d.set(key, Value{})
	}
	life := receiptLife
	if w == guardsRepeats {
		life = ticketLife
	}
	for lo, until := range droppedUntil {
		key := droppedKey(lo)
		until = max(until, droppedUntilOf(d.get(key)))
		d.set(key, droppedValue(until, now.Wall+life))
	}
	d.publish()
}
