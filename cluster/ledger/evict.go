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
	// Each search drops at least one in evictDivisor of the entries that it reads, so that it is seldom repeated.
	evictDivisor = 16
	// spareDivisor gives the part of the room that spare receipts keep.
	spareDivisor = 16
)

// callClass groups the entries of calls by what is lost if one is evicted.
type callClass uint8

const (
	// Without a spare receipt, a repeat that a share has admitted can count twice.
	spare callClass = iota
	// Without an ID, a ticket or the mark of a settlement, any repeat can.
	guardsRepeats
	// Without any other receipt, its settlement fails, or a check that it has overtaken is charged again.
	needed
)

func classOf(kind entryKind, value Value) callClass {
	switch {
	case kind == kindCallID || kind == kindTicket || kind == kindMarkedSettlement:
		return guardsRepeats
	case kind == kindReceipt && receiptFlagsOf(value).has(receiptSpare):
		return spare
	default:
		return needed
	}
}

// callCounts counts the entries of calls by their class.
type callCounts [needed + 1]int

func (c *callCounts) add(kind entryKind, value Value, n int) {
	if value.Exists() {
		c[classOf(kind, value)] += n
	}
}

func (c *callCounts) total() int { return c[spare] + c[guardsRepeats] + c[needed] }

// toEvict divides n entries to drop among the classes. Each class keeps its part of the room, even if n is
// large, as it is after a takeover. So a flood of IDs does not cost open receipts, nor the reverse.
func (c *callCounts) toEvict(n int) (drop callCounts) {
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
func (m *Machine) mayOwn(p int) bool { return m.options.Alone || m.options.Table.Has(p) }

// evict drops entries of the partitions that this node owns, if they exceed the bounds.
func (m *Machine) evict(now limiter.Instant) {
	if m.calls <= min(m.options.MaxCalls, maxPartitionCalls) {
		return
	}
	var owned []*holding
	var all callCounts
	for p, h := range m.holdings {
		if h == nil || !m.mayOwn(p) {
			continue
		}
		if excess := h.calls.total() - maxPartitionCalls; excess > 0 {
			m.evictFrom(now, []*holding{h}, h.calls.toEvict(excess))
		}
		owned = append(owned, h)
		for class, n := range h.calls {
			all[class] += n
		}
	}
	if excess := all.total() - m.options.MaxCalls; excess > 0 {
		const headroom = 256 // the next few sweeps then have nothing to do
		m.evictFrom(now, owned, all.toEvict(excess+m.options.MaxCalls/headroom))
	}
}

// evictFrom drops at least so many entries of each class from some partitions.
func (m *Machine) evictFrom(now limiter.Instant, owned []*holding, drop callCounts) {
	for class := range needed + 1 {
		if n := drop[class]; n > 0 {
			m.evictClass(now, m.partitionsToSearch(owned, class, n), class, n)
		}
	}
}

// partitionsToSearch returns where to look for n entries of a class, because reading all partitions would
// hold the lock for too long. The largest have the busy keys. Old entries can be anywhere, so the others
// take turns.
func (m *Machine) partitionsToSearch(owned []*holding, class callClass, n int) []*holding {
	// enough returns as many of the first partitions as have half of the entries that a search should read.
	enough := func(from []*holding) []*holding {
		entries := 0
		for i, h := range from {
			entries += h.calls[class]
			if entries >= n*evictDivisor/2 {
				return from[:i+1]
			}
		}
		return from
	}

	next, _ := slices.BinarySearchFunc(owned, m.nextToEvict, func(h *holding, p int) int { return h.partition - p })
	rotated := slices.Concat(owned[next:], owned[:next])
	inTurn := enough(rotated)
	m.nextToEvict = inTurn[len(inTurn)-1].partition + 1

	rest := rotated[len(inTurn):]
	largestFirst := func(a, b *holding) int { return cmp.Or(b.calls[class]-a.calls[class], a.partition-b.partition) }
	slices.SortFunc(rest, largestFirst)
	return slices.Concat(inTurn, enough(rest))
}

// evictClass drops at least n entries of a class from some partitions, if they have that many.
func (m *Machine) evictClass(now limiter.Instant, from []*holding, class callClass, n int) {
	candidates := oldestFirst(from, class)
	n = max(n, len(candidates)/evictDivisor)
	keys := make(map[*holding][]Key)
	for _, c := range firstToEvict(now.Wall, candidates, n, m.minBusy()) {
		keys[c.holding] = append(keys[c.holding], c.Key)
	}
	for _, h := range from {
		if len(keys[h]) > 0 {
			m.dropCalls(now, h, class, keys[h])
		}
	}
}

// dropCalls deletes entries of a class from a partition in one record, which also says up to when
// receipts and tickets may be missing.
func (m *Machine) dropCalls(now limiter.Instant, h *holding, class callClass, keys []Key) {
	d, err := m.begin(now, h.partition)
	if err != nil {
		return
	}
	droppedUntil := make(map[uint64]int64)
	for _, key := range keys {
		// Without a note, a missing receipt would pass for settled, and a missing ticket for a call that never arrived.
		kind := kindOf(key)
		isNeededReceipt := kind == kindReceipt && class == needed
		if isNeededReceipt || kind == kindTicket {
			lo := key.Subject.Lo
			made := madeAt(kind, d.get(key))
			made = min(made, now.Wall+clockMargin) // a share's ticket seems newer than it is
			droppedUntil[lo] = max(droppedUntil[lo], made+int64(time.Millisecond))
		}
		d.set(key, Value{})
	}
	// The note lasts as long as the dropped entries could have been asked for.
	life := receiptLife
	if class == guardsRepeats {
		life = ticketLife
	}
	for lo, until := range droppedUntil {
		key := droppedKey(lo)
		until = max(until, droppedUntilOf(d.get(key)))
		d.set(key, droppedValue(until, now.Wall+life))
	}
	d.publish()
}
