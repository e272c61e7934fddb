package limiter

import (
	"slices"
	"sort"
	"time"
)

// HoldID identifies a hold. The caller generates it from 128 random bits. The zero value
// means no hold.
type HoldID struct{ Hi, Lo uint64 }

// MaxLapse bounds how long a hold may stay open.
const MaxLapse = 10 * time.Second

// Bounds on holds, in addition to the table's MaxKeys.
const (
	// maxHolds bounds the open holds of a table. Each takes about 150 bytes.
	maxHolds = 1 << 16
	// maxSubjectHolds bounds the open holds of a subject, because each call on it scans them.
	maxSubjectHolds = 1 << 10
	// maxEndedHolds bounds the ended holds that a shard remembers.
	maxEndedHolds = 1 << 12
	// endedHoldRetention is how long an ended hold is remembered, in ns. It is much longer
	// than a call stays in flight.
	endedHoldRetention = int64(2 * time.Second)
)

// hold is an open reservation of units, made by a Hold or a token loan.
type hold struct {
	id       HoldID
	call     CallID // ID of the call that opened it; not encoded
	expires  int64  // Instant.Mono
	reserved int    // entries of MaxKeys set aside for charging it
	units    []heldUnits
	loanRate refillRate // set only for a loan, which has one element in units
	// origin and label are those of the counter that a loan may have to create. They are not encoded.
	origin Origin
	label  label
}

// heldUnits is the amount that a hold reserves in one counter.
type heldUnits struct {
	tag       uint64
	algorithm Algorithm
	cost      int64
}

// holdStore tracks a shard's open and recently ended holds.
//
// Invariants:
//   - Each list in open has between 1 and maxSubjectHolds holds.
//   - A loan holds units of exactly one counter, which is a token bucket.
//   - Every ID in ended is also in order, so it is eventually forgotten. The converse is not true,
//     because runPinned removes IDs only from ended.
type holdStore struct {
	open  map[Subject][]hold
	ended map[HoldID]struct{}
	order []endedHold // the ended holds, oldest first
}

// endedHold records a confirmed or canceled hold, so that a second Confirm or Cancel has no
// effect.
type endedHold struct {
	id HoldID
	lo uint64 // Subject.Lo
	at int64  // Instant.Mono
}

func newHoldStore() *holdStore {
	return &holdStore{open: make(map[Subject][]hold), ended: make(map[HoldID]struct{})}
}

// heldBy returns the units that the open holds reserve in c's counter.
func heldBy(open []hold, c *Charge) int64 {
	if len(open) == 0 { // inlined fast path
		return 0
	}
	return sumHeld(open, c)
}

// sumHeld is the slow path of heldBy.
func sumHeld(open []hold, c *Charge) int64 {
	sum := int64(0)
	for i := range open {
		for j := range open[i].units {
			u := &open[i].units[j]
			if u.tag == c.Tag && u.algorithm == c.Limit.Algorithm {
				sum = min(sum+u.cost, maxSpent)
			}
		}
	}
	return sum
}

// holdIndex returns the index of a hold in open, or -1.
func holdIndex(open []hold, id HoldID) int {
	for i := range open {
		if open[i].id == id {
			return i
		}
	}
	return -1
}

// hasEnded reports whether the hold was confirmed or canceled.
func (b *holdStore) hasEnded(id HoldID) bool {
	_, ended := b.ended[id]
	return ended
}

// end remembers that the hold has ended. It forgets the oldest ones beyond maxEndedHolds.
func (b *holdStore) end(id HoldID, subject Subject, now int64) {
	// The excess can be more than one, because insertEnded ignores the bound.
	if excess := len(b.order) + 1 - maxEndedHolds; excess > 0 {
		b.forget(excess)
	}

	b.ended[id] = struct{}{}
	b.order = append(b.order, endedHold{id: id, lo: subject.Lo, at: now})
}

// insertEnded remembers a hold that has ended in another table.
func (b *holdStore) insertEnded(h endedHold) {
	at := sort.Search(len(b.order), func(i int) bool { return b.order[i].at > h.at })
	b.order = slices.Insert(b.order, at, h)
	b.ended[h.id] = struct{}{}
}

// forget drops the oldest n ended holds.
func (b *holdStore) forget(n int) {
	for _, e := range b.order[:n] {
		delete(b.ended, e.id)
	}
	b.order = b.order[n:]
}

// forgetOld drops the holds that ended more than endedHoldRetention ago.
func (b *holdStore) forgetOld(now int64) {
	n := 0
	for n < len(b.order) && now-b.order[n].at > endedHoldRetention {
		n++
	}
	b.forget(n)
}

// empty reports whether b has no open or ended holds.
func (b *holdStore) empty() bool { return len(b.open) == 0 && len(b.order) == 0 }
