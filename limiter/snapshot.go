package limiter

import (
	"slices"
	"sync"
	"time"
)

// parcel is counters and all that is beside them, on the way from a shard or to
// one. Its times are those of that shard's clock.
type snapshot struct {
	incremental bool // not all of a partition, but what has changed in it
	slots       []slot
	logs        logSlab          // of the slots
	deleted     []counterKey     // counters that are as if unused
	holds       []subjectHolds   // each with all on its subject
	holders     []limitHolders   // each with all of its limit
	charges     []counterCharges // each with all of its counter
	ended       []endedHold
	settled     []settledCharge
	batches     []batchRecord
	ids         []idRecord
}

// parcels are empty ones: a standby reads one for nearly every call that it hears of.
var snapshotPool = sync.Pool{New: func() any { return new(snapshot) }}

// recycle ends the use of p. Only the memory of its slots is used again.
func (p *snapshot) recycle() {
	*p = snapshot{slots: p.slots[:0]}
	snapshotPool.Put(p)
}

// drop takes windowed counters out of p. What is beside them stays.
func (p *snapshot) dropWindows(counters []CounterID) {
	if len(counters) == 0 {
		return
	}
	dropped := make(map[counterKey]bool, len(counters))
	for _, id := range counters {
		dropped[counterKey{slotKeyOf(id.Subject, id.Tag), id.Algorithm}] = id.Algorithm.Windowed()
	}
	p.slots = slices.DeleteFunc(p.slots, func(e slot) bool { return dropped[e.counter()] })
}

// add puts a windowed counter into p.
func (p *snapshot) addWindow(now Instant, c WindowCount) {
	p.slots = append(p.slots, slot{
		id: slotKeyOf(c.ID.Subject, c.ID.Tag), algorithm: c.ID.Algorithm,
		state: state{a: min(c.Used, maxSpent), b: c.End}, expires: expiry(now.Mono, time.Duration(c.End-now.Wall)),
	})
}

type subjectHolds struct {
	subject Subject
	open    []hold
}

type limitHolders struct {
	counterKey
	holders []holder
}

type counterCharges struct {
	counterKey
	open []openCharge
}

// settledCharge is the id of a receipt that was settled.
type settledCharge struct {
	id     ReceiptID
	lo     uint64 // of its subject
	ends   int64  // Instant.Mono until which it is remembered
	inline bool
}

// pack copies what is live of the subjects that are mine, by their Lo.
func (s *shard) pack(now Instant, match func(lo uint64) bool) *snapshot {
	p := new(snapshot)
	for i := range s.slots.len() {
		if s.slots.full(i) && match(s.slots.at(i).id.lo) {
			s.packSlot(now, s.slots.at(i), p)
		}
	}
	if s.holds != nil {
		s.packHoldStore(now, match, p)
	}
	if s.holders != nil {
		for id := range s.holders.byCounter {
			if match(id.lo) {
				s.packHolders(now, id, p)
			}
		}
	}
	if s.receipts != nil {
		s.packReceipts(now, match, p)
	}
	s.packBatches(now, match, p)
	p.ids = s.liveIDs(now, match)
	return p
}

// packSlot packs the counter at e, unless it is as if unused.
func (s *shard) packSlot(now Instant, e *slot, p *snapshot) bool {
	if e.unused() || e.expires.passed(now.Mono) {
		return false
	}
	p.slots = append(p.slots, *e)
	if e.algorithm == SlidingLog {
		p.slots[len(p.slots)-1].state = s.logs.copyTo(loadLog(e.state), &p.logs).state()
	}
	return true
}

func (s *shard) packHoldStore(now Instant, match func(lo uint64) bool, p *snapshot) {
	for subject := range s.holds.open {
		if match(subject.Lo) {
			s.packHolds(now, subject, p)
		}
	}
	s.holds.forgetOld(now.Mono)
	for _, e := range s.holds.order {
		if match(e.lo) {
			p.ended = append(p.ended, e)
		}
	}
}

func (s *shard) packHolds(now Instant, subject Subject, p *snapshot) {
	p.holds = append(p.holds, subjectHolds{subject, slices.Clone(s.holdsOn(subject, now))})
}

func (s *shard) packHolders(now Instant, id counterKey, p *snapshot) {
	var holders []holder
	if s.holders != nil {
		holders = slices.Clone(s.dropExpiredHolders(now, id))
	}
	p.holders = append(p.holders, limitHolders{id, holders})
}

func (s *shard) packReceipts(now Instant, match func(lo uint64) bool, p *snapshot) {
	for id := range s.receipts.open {
		if match(id.lo) {
			s.packCharges(id, p)
		}
	}
	for _, g := range s.receipts.settled {
		for id, lo := range g.ids {
			if match(lo) && g.ends > now.Mono {
				p.settled = append(p.settled, settledCharge{id, lo, g.ends, g.inline})
			}
		}
	}
}

func (s *shard) packCharges(id counterKey, p *snapshot) {
	var open []openCharge
	if s.receipts != nil {
		open = slices.Clone(s.receipts.open[id])
	}
	p.charges = append(p.charges, counterCharges{id, open})
}
