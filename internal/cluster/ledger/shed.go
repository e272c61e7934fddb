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
	// A partition that has too many drops one in shedDivisor at a time.
	shedDivisor = 8
)

// droppedKey returns the key of the kindDroppedUntil entry for the keys with a Subject.Lo.
func droppedKey(lo uint64) Key {
	return Key{Subject: limiter.Subject{Lo: lo}, Algorithm: kindDroppedUntil}
}

// shed drops entries of the largest partitions that this node owns, if they exceed the bounds.
func (m *Machine) shed(now limiter.Instant) {
	if m.calls <= min(m.o.MaxCalls, maxPartitionCalls) {
		return
	}
	var owned []*holding
	total := 0
	for p, h := range m.holdings {
		if h != nil && h.calls > 0 && (m.o.Alone || m.o.Table.Has(p)) {
			owned = append(owned, h)
			total += h.calls
		}
	}
	slices.SortStableFunc(owned, func(a, b *holding) int { return cmp.Compare(b.calls, a.calls) })
	for i, h := range owned {
		excess := total - m.o.MaxCalls
		if excess <= 0 && h.calls <= maxPartitionCalls {
			return
		}
		lead := h.calls // over the next partition, which is spared if this one can make the room
		if i+1 < len(owned) {
			lead -= owned[i+1].calls
		}
		before := h.calls
		m.shedFrom(now, h, max(h.calls/shedDivisor, min(excess, lead), h.calls-maxPartitionCalls, 1))
		total -= before - h.calls
	}
}

// shedFrom drops up to n entries of a partition, in a record.
func (m *Machine) shedFrom(now limiter.Instant, h *holding, n int) {
	d, err := m.begin(now, h.partition)
	if err != nil {
		return
	}
	candidates := h.shedCandidates(now.Wall)
	droppedUntil := make(map[uint64]int64)
	for _, c := range candidates[:min(n, len(candidates))] {
		if c.worth == needed && c.key.Algorithm == kindReceipt {
			lo := c.key.Subject.Lo
			droppedUntil[lo] = max(droppedUntil[lo], receiptOf(c.key, d.get(c.key)).checkedAt+int64(time.Millisecond))
		}
		d.set(c.key, Value{})
	}
	for lo, until := range droppedUntil {
		key := droppedKey(lo)
		d.set(key, Value{End: now.Wall + receiptLife, Units: max(until, d.get(key).Units)})
	}
	d.publish()
}

// worth says what is lost with an entry.
type worth uint8

const (
	// Without an entry that is expired or spare, a repeat that a share has admitted can count twice.
	spare worth = iota
	// Without an ID or a ticket, any repeat can.
	guardsRepeats
	// Without any other receipt, its settlement fails.
	needed
)

type shedCandidate struct {
	key   Key
	worth worth
	// age orders the entries of one worth, the oldest first.
	age int64
}

// shedCandidates lists the calls of the keys that have at least the average, in the order in which to drop them.
func (h *holding) shedCandidates(now int64) (candidates []shedCandidate) {
	callsOf := make(map[uint64]int)
	for key := range h.entries {
		if isCall(key.Algorithm) {
			callsOf[key.Subject.Lo]++
		}
	}
	for key, value := range h.entries {
		if !isCall(key.Algorithm) {
			continue
		}
		c := shedCandidate{key: key, worth: needed, age: value.End}
		switch kind := key.Algorithm; {
		case value.End <= now, kind == kindReceipt && value.Units&receiptSpare != 0:
			c.worth = spare
		case callsOf[key.Subject.Lo] < h.calls/len(callsOf):
			continue
		case kind == kindCallID:
			c = shedCandidate{key, guardsRepeats, value.End - repeatWindow}
		case kind == kindTicket:
			c = shedCandidate{key, guardsRepeats, value.End - ticketLife}
		case kind == kindReceipt:
			c.age = receiptOf(key, value).checkedAt
			if c.age+receiptLife+repeatWindow <= now {
				c.worth = spare // only a share can still send it
			}
		}
		candidates = append(candidates, c)
	}
	slices.SortFunc(candidates, func(a, b shedCandidate) int {
		return cmp.Or(cmp.Compare(a.worth, b.worth), cmp.Compare(a.age, b.age), cmp.Compare(a.key.Subject.Hi^a.key.Tag, b.key.Subject.Hi^b.key.Tag))
	})
	return candidates
}
