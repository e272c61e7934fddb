package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// An owner that has too many IDs and receipts drops the oldest of the keys that have the most. So a
// flood costs only its own key, and no check is refused for lack of room.

const (
	// maxPartitionCalls keeps a partition's snapshot small enough to send.
	maxPartitionCalls = 1 << 16
	// Each search of a partition drops at least one in shedDivisor, so that it is seldom repeated.
	shedDivisor = 16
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

func worthOf(kind limiter.Algorithm, value Value) worth {
	switch {
	case kind == kindCallID || kind == kindTicket || kind == kindMarkedSettlement:
		return guardsRepeats
	case kind == kindReceipt && value.Units&receiptSpare != 0:
		return spare
	default:
		return needed
	}
}

// callCounts counts the entries of calls by their worth.
type callCounts [needed + 1]int

func (c *callCounts) add(kind limiter.Algorithm, value Value, n int) {
	if value.Exists() {
		c[worthOf(kind, value)] += n
	}
}

func (c *callCounts) total() int { return c[spare] + c[guardsRepeats] + c[needed] }

// toShed returns which entries to drop. A flood of IDs does not cost open receipts, nor the reverse.
func (c *callCounts) toShed() worth {
	switch {
	case c[spare] > c.total()/shedDivisor:
		return spare
	case c[guardsRepeats] >= c[needed]:
		return guardsRepeats
	default:
		return needed
	}
}

// droppedKey returns the key of the kindDroppedUntil entry for the keys with a Subject.Lo.
func droppedKey(lo uint64) Key {
	return Key{Subject: limiter.Subject{Lo: lo}, Algorithm: kindDroppedUntil}
}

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
			m.shedFrom(now, h, h.calls.toShed(), excess)
		}
		owned = append(owned, h)
		for w, n := range h.calls {
			all[w] += n
		}
	}
	if excess := all.total() - m.o.MaxCalls; excess > 0 {
		const headroom = 256 // the next few sweeps then have nothing to do
		m.shedFromLargest(now, owned, all.toShed(), excess+m.o.MaxCalls/headroom)
	}
}

// shedFromLargest drops n entries of a worth, by cutting the partitions that have the most to one level.
func (m *Machine) shedFromLargest(now limiter.Instant, owned []*holding, w worth, n int) {
	slices.SortFunc(owned, func(a, b *holding) int { return cmp.Or(b.calls[w]-a.calls[w], a.partition-b.partition) })
	var level, sum int
	for i, h := range owned {
		if h.calls[w] <= level {
			break
		}
		sum += h.calls[w]
		level = max(sum-n, 0) / (i + 1)
	}
	for _, h := range owned {
		if n <= 0 || h.calls[w] <= level {
			return
		}
		n -= m.shedFrom(now, h, w, h.calls[w]-level)
	}
}

// shedFrom drops at least n entries of a worth from a partition, if it has that many, in a record.
func (m *Machine) shedFrom(now limiter.Instant, h *holding, w worth, n int) (dropped int) {
	d, err := m.begin(now, h.partition)
	if err != nil {
		return 0
	}
	keys := h.firstToShed(now.Wall, w, max(n, h.calls.total()/shedDivisor))
	droppedUntil := make(map[uint64]int64)
	for _, key := range keys {
		if (w == needed && key.Algorithm == kindReceipt) || key.Algorithm == kindTicket {
			lo := key.Subject.Lo
			made := min(madeAt(key.Algorithm, d.get(key)), now.Wall+clockMargin) // a share's ticket seems newer than it is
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
		until = max(until, d.get(key).Units)
		d.set(key, Value{End: now.Wall + life, Units: until})
	}
	d.publish()
	return len(keys)
}

// madeAt returns about when the call of an entry was made.
func madeAt(kind limiter.Algorithm, value Value) int64 {
	switch kind {
	case kindCallID:
		return value.End - repeatWindow
	case kindTicket:
		return value.End - ticketLife
	case kindReceipt:
		f := fields{value.Extra}
		f.next()
		return int64(f.next())
	default:
		return value.End - receiptLife
	}
}

// The order in which entries of one worth are dropped. Within each group, the oldest go first.
const (
	shedExpired uint64 = iota
	shedOfBusyKey
	shedLast
)

// firstToShed returns the n entries of a worth that are missed least.
func (h *holding) firstToShed(now int64, w worth, n int) (first []Key) {
	candidates := make([]Entry, 0, h.calls[w])
	callsOf := make(map[uint64]int)
	for key, value := range h.entries.all {
		if isCall(key.Algorithm) && worthOf(key.Algorithm, value) == w {
			candidates = append(candidates, Entry{key, value})
			callsOf[key.Subject.Lo]++
		}
	}

	// A rank is one number, because the sort runs under the lock: 2 bits for the group, 43 for
	// the time in units of about 1 ms, and 19 that break ties in the same way in every run.
	ranks := make([]uint64, len(candidates))
	for i, e := range candidates {
		kind := e.Key.Algorithm
		at := madeAt(kind, e.Value)
		group := shedLast
		switch {
		case e.End <= now, kind == kindReceipt && at+receiptLife+repeatWindow <= now:
			group = shedExpired // only a share can still send its call
		case kind == kindTicket && (at+repeatWindow > now || hasIntent(e.Value)):
			// Its call may be in flight, and of any key.
		case callsOf[e.Key.Subject.Lo] >= len(candidates)/len(callsOf):
			group = shedOfBusyKey
		}
		ranks[i] = group<<62 | uint64(max(at, 0))>>20<<19 | (e.Key.Subject.Hi^e.Key.Tag)%(1<<19)
	}
	sorted := slices.Clone(ranks)
	slices.Sort(sorted)
	for i, e := range candidates {
		if ranks[i] <= sorted[min(n, len(sorted))-1] {
			first = append(first, e.Key)
		}
	}
	return first
}
