package limiter

import (
	"slices"
	"sync"
	"time"
)

// snapshot is the decoded form of a partition's state, used for handoff and replication.
// Its times refer to the local shard's clock.
//
// Invariants:
//   - Only an incremental snapshot has edits.
//   - No cell is of a concurrency limit, whose state is in holders.
//   - The cell of a sliding log refers to blocks of logs, and not of a shard's slab.
type snapshot struct {
	incremental bool // has only changes, not the whole partition
	cells       []labeledCell
	logs        logSlab      // entries of the sliding logs in cells
	deleted     []counterKey // counters to remove
	holds       []subjectHolds
	holders     []limitHolders
	charges     []counterCharges
	ended       []endedHold
	settled     []settledCharge
	batches     []batchRecord
	ids         []idRecord
	annexes     []annex
	values      []keyedValue
	edits       []counterEdit // in the order in which they were made

	// takesEdits is set while changes are packed for replicas that can apply edits.
	takesEdits bool
	// final is set while the last changes of a partition are packed.
	final bool
	// missed is set once a replica has failed to apply an edit.
	missed bool

	earlierCounters bool // see reader.earlierCounters
}

// snapshotPool holds empty snapshots. A replica decodes one for nearly every replicated call, and a
// handoff packs several for each partition.
var snapshotPool = sync.Pool{New: func() any { return new(snapshot) }}

// reset empties p, keeping only the capacity of p.cells, p.values and p.edits.
func (p *snapshot) reset() {
	cells := p.cells[:0]
	values := p.values[:0]
	edits := p.edits[:0]
	*p = snapshot{} // in place; a literal with fields would be built and then copied
	p.cells = cells
	p.values = values
	p.edits = edits
}

// recycle returns p to the pool.
func (p *snapshot) recycle() {
	p.values = nil // the pool must not keep their contents alive
	p.reset()
	snapshotPool.Put(p)
}

// dropWindows removes the given windowed counters from p, but not their holds, cooldowns or
// receipts.
func (p *snapshot) dropWindows(counters []CounterID) {
	if len(counters) == 0 {
		return
	}

	dropped := make(map[counterKey]bool, len(counters))
	for _, id := range counters {
		key := counterKey{cellKey: cellKeyOf(id.Subject, id.Tag), algorithm: id.Algorithm}
		dropped[key] = id.Algorithm.Windowed()
	}
	p.cells = slices.DeleteFunc(p.cells, func(e labeledCell) bool { return dropped[e.counter()] })
}

// addWindow puts a windowed counter into p.
func (p *snapshot) addWindow(now Instant, c WindowCount) {
	p.cells = append(p.cells, labeledCell{cell: cell{
		id:      cellKeyOf(c.ID.Subject, c.ID.Tag),
		kind:    c.ID.Algorithm,
		state:   windowState{used: min(c.Used, maxSpent), end: c.End}.state(),
		expires: expiry(now.Mono, time.Duration(c.End-now.Wall)),
	}})
}

// labeledCell is a cell outside a shard. Its label takes the place of its rank and its cohort.
type labeledCell struct {
	cell
	label label
}

// subjectHolds lists all open holds of a subject.
type subjectHolds struct {
	subject Subject
	open    []hold
}

// limitHolders lists all holders of a concurrency limit.
type limitHolders struct {
	counterKey
	holders []holder
}

// counterCharges lists all open charges of a counter.
type counterCharges struct {
	counterKey
	open []openCharge
}

// settledCharge records that a receipt was settled.
type settledCharge struct {
	id     ReceiptID
	lo     uint64 // Subject.Lo
	ends   int64  // Instant.Mono until which it is remembered
	inline bool
}

// pack returns a snapshot of the live state of the subjects that match selects. The caller recycles it.
func (s *shard) pack(now Instant, match func(lo uint64) bool) *snapshot {
	p := snapshotPool.Get().(*snapshot)
	for i := range s.cells.len() {
		if s.cells.full(i) && match(s.cells.at(i).id.lo) {
			s.packCell(now, s.cells.at(i), p)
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
	s.batches.pack(now, match, p)
	p.ids = s.liveIDs(now, match)

	s.addBases(match)
	for key, v := range s.allValues() {
		if match(key.Lo) && !v.ended(now) {
			p.values = append(p.values, keyedValue{key: key, storedValue: v})
		}
	}
	return p
}

// packCell adds the counter at e to p, unless it is unused, pinned or expired. It reports whether it did.
func (s *shard) packCell(now Instant, e *cell, p *snapshot) bool {
	if e.unused() || e.flags&pinned != 0 || e.expires.passed(now.Mono) {
		return false
	}

	p.cells = append(p.cells, labeledCell{cell: *e, label: s.labelOf(e)})
	if a := annexStateOf(e.state); needsAnnex(e.algorithm(), a.word) {
		p.annexes = append(p.annexes, annex{counterKey: e.counter(), annexState: a})
	}
	if e.algorithm() == SlidingLog {
		// p is encoded after the shard is unlocked, so it needs its own copy of the entries.
		packed := &p.cells[len(p.cells)-1]
		packed.state = s.logs.copyTo(loadLog(e.state), &p.logs).state()
	}
	return true
}

// packHoldStore adds the open and ended holds of the subjects that match selects to p.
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

// packHolds adds the subject's open holds to p.
func (s *shard) packHolds(now Instant, subject Subject, p *snapshot) {
	open := slices.Clone(s.holdsOn(subject, now))
	p.holds = append(p.holds, subjectHolds{subject: subject, open: open})
}

// packHolders adds the unexpired holders of a concurrency limit to p.
func (s *shard) packHolders(now Instant, id counterKey, p *snapshot) {
	holders := slices.Clone(s.liveHolders(now, id))
	p.holders = append(p.holders, limitHolders{counterKey: id, holders: holders})
}

// packReceipts adds the open charges and settled receipts of the subjects that match selects to p.
func (s *shard) packReceipts(now Instant, match func(lo uint64) bool, p *snapshot) {
	for id := range s.receipts.open {
		if match(id.lo) {
			s.packCharges(id, p)
		}
	}
	s.packSettled(now, match, p)
}

// packCharges adds a counter's open charges to p.
func (s *shard) packCharges(id counterKey, p *snapshot) {
	var open []openCharge
	if s.receipts != nil {
		open = slices.Clone(s.receipts.open[id])
	}
	p.charges = append(p.charges, counterCharges{counterKey: id, open: open})
}
