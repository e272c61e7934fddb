package limiter

import (
	"maps"
	"slices"
	"sync/atomic"
)

// changes lists the keys that have been modified or deleted in a shard since its replicas
// were last updated. Their values are read when the changes are flushed. Expiry is not
// recorded, because replicas expire entries themselves.
//
// A nil *changes means that tracking is off.
type changes struct {
	dirtyShards *atomic.Uint64 // word of Table.changed that holds this shard's bit
	bit         uint64
	news        chan<- struct{} // Table.news

	others   *otherChanges // nil while there are none
	counters []counterKey  // their cells, if any, are flagged dirty
	initial  [5]counterKey // initial backing array of counters
}

// otherChanges lists the changes to everything but cells. Most shards have none.
type otherChanges struct {
	lists   map[counterKey]struct{} // counters whose lists are sent whole, whatever their edits
	edits   []counterEdit
	holds   map[Subject]struct{} // subjects whose open holds changed
	ended   []endedHold
	settled []settledCharge
	batches map[batchKey]struct{}
	ids     []cellKey
	values  map[Subject]struct{}
	bases   map[Subject][]storedValue // earlier versions from which a value's delta is computed, oldest first
}

// maxReusedChanges is the largest capacity of changes.counters that is reused after a flush.
const maxReusedChanges = 64

// newChanges resets and returns the change list of t's i-th shard.
func newChanges(t *Table, i int) *changes {
	c := &t.changes[i]
	*c = changes{
		dirtyShards: &t.changed[i/64],
		bit:         1 << (i % 64),
		news:        t.news,
		counters:    c.initial[:0],
	}
	return c
}

// markDirty records that the counter at e has changed or is about to be removed.
func (s *shard) markDirty(e *cell) {
	s.budget.markUnsaved()
	s.markUnreplicated(e)
}

// markUnreplicated is the part of markDirty that concerns the replicas. It also unpins the counter,
// because the ledger does not have this change; see pinned.go.
func (s *shard) markUnreplicated(e *cell) {
	e.flags &^= pinned
	if s.changes != nil && e.flags&dirty == 0 { // inlined fast path
		s.changes.addCounter(e)
	}
}

// addCounter flags e as dirty and adds it to the list. Inlining it into the callers of
// markUnreplicated would cost each take 12 ns.
//
//go:noinline
func (c *changes) addCounter(e *cell) {
	e.flags |= dirty
	c.counters = append(c.counters, e.counter())
	c.notify()
}

// other marks the shard as changed and returns c.others, allocating it if necessary.
func (c *changes) other() *otherChanges {
	if c.others == nil {
		c.others = new(otherChanges)
	}
	c.notify()
	return c.others
}

// addList records a change to a counter's log, holders or open charges that no edit describes.
func (c *changes) addList(of counterKey) {
	if c != nil {
		addToSet(&c.other().lists, of)
	}
}

// addHolds records a change to a subject's open holds.
func (c *changes) addHolds(on Subject) {
	if c != nil {
		addToSet(&c.other().holds, on)
	}
}

// addEnded records that a hold has ended.
func (c *changes) addEnded(h endedHold) {
	if c != nil {
		o := c.other()
		o.ended = append(o.ended, h)
	}
}

// addSettled records that a receipt was settled.
func (c *changes) addSettled(s settledCharge) {
	if c != nil {
		o := c.other()
		o.settled = append(o.settled, s)
	}
}

// addBatch records a change to a batch record.
func (c *changes) addBatch(key batchKey) {
	if c != nil {
		addToSet(&c.other().batches, key)
	}
}

// addID records a change to an ID record.
func (c *changes) addID(key cellKey) {
	if c != nil {
		o := c.other()
		o.ids = append(o.ids, key)
	}
}

// addValue records that a value was written or removed, and must be sent whole.
func (c *changes) addValue(key Subject) {
	if c != nil {
		addToSet(&c.other().values, key)
		delete(c.others.bases, key)
	}
}

// addToSet adds key to *set, allocating the map if necessary.
func addToSet[K comparable](set *map[K]struct{}, key K) {
	if *set == nil {
		*set = make(map[K]struct{})
	}
	(*set)[key] = struct{}{}
}

// notify marks the shard as changed and signals Table.News. It writes the shared cache line
// only once between flushes.
func (c *changes) notify() {
	if c.dirtyShards.Load()&c.bit != 0 {
		return
	}
	c.dirtyShards.Or(c.bit)
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// forgetChanges drops the pending changes of the subjects that match selects.
func (s *shard) forgetChanges(match func(lo uint64) bool) {
	c := s.changes
	if c == nil {
		return
	}

	c.counters = slices.DeleteFunc(c.counters, func(id counterKey) bool {
		if !match(id.lo) {
			return false
		}
		if at := s.cells.find(id.cellKey, id.algorithm); at >= 0 {
			s.cells.at(at).flags &^= dirty
		}
		return true
	})
	if c.others != nil {
		s.forgetOthers(c.others, match)
	}
}

// forgetOthers removes the subjects that match selects from c.
func (s *shard) forgetOthers(c *otherChanges, match func(lo uint64) bool) {
	maps.DeleteFunc(c.lists, func(id counterKey, _ struct{}) bool { return match(id.lo) })
	maps.DeleteFunc(c.holds, func(on Subject, _ struct{}) bool { return match(on.Lo) })
	maps.DeleteFunc(c.values, func(key Subject, _ struct{}) bool { return match(key.Lo) })
	maps.DeleteFunc(c.bases, func(key Subject, _ []storedValue) bool { return match(key.Lo) })
	c.edits = slices.DeleteFunc(c.edits, func(e counterEdit) bool { return match(e.counter.lo) })
	c.ended = slices.DeleteFunc(c.ended, func(h endedHold) bool { return match(h.lo) })
	c.settled = slices.DeleteFunc(c.settled, func(s settledCharge) bool { return match(s.lo) })
	c.ids = slices.DeleteFunc(c.ids, func(key cellKey) bool { return match(key.lo) })
	maps.DeleteFunc(c.batches, func(key batchKey, _ struct{}) bool {
		b := s.batches.find(key)
		return b == nil || match(b.lo)
	})
}

// packChanges adds each pending change to the snapshot that snapshotOf returns for its
// subject, and clears the list.
func (s *shard) packChanges(now Instant, snapshotOf func(lo uint64) *snapshot) {
	c := s.changes
	if c.others != nil {
		c.packEdits(snapshotOf)
	}

	for _, id := range c.counters {
		if id.algorithm == SlidingLog {
			s.packChangedLog(now, id, snapshotOf(id.lo))
		} else {
			s.packChanged(now, id, snapshotOf(id.lo))
		}
	}

	var postponed []Subject
	if c.others != nil {
		s.packOthers(now, c.others, snapshotOf)
		postponed = s.packValues(now, c.others, snapshotOf)
	}

	// Keep an allocated array only while the shard needs it, and never a large one.
	fitsInitial := len(c.counters) <= len(c.initial)
	if fitsInitial || cap(c.counters) > maxReusedChanges {
		c.counters = c.initial[:]
	}
	c.counters = c.counters[:0]
	c.others = nil

	for _, key := range postponed {
		c.addValue(key)
	}
}

// packOthers adds each change in c, except those of values, to the snapshot that snapshotOf returns for its subject.
func (s *shard) packOthers(now Instant, c *otherChanges, snapshotOf func(lo uint64) *snapshot) {
	for id := range c.lists {
		s.packLists(now, id, snapshotOf(id.lo))
	}

	for subject := range c.holds {
		s.packHolds(now, subject, snapshotOf(subject.Lo))
	}

	for _, h := range c.ended {
		p := snapshotOf(h.lo)
		if now.Mono-h.at <= endedHoldRetention {
			p.ended = append(p.ended, h)
		}
	}

	for _, settled := range c.settled {
		p := snapshotOf(settled.lo)
		if settled.ends > now.Mono {
			p.settled = append(p.settled, settled)
		}
	}

	for key := range c.batches {
		if b := s.batches.find(key); b != nil {
			p := snapshotOf(b.lo)
			p.batches = append(p.batches, *b)
		}
	}

	for _, key := range c.ids {
		r := s.ids.find(key)
		if r == nil {
			// The ID has been dropped. An expired record makes the replica forget it too.
			r = &idRecord{key: key, expires: now.Mono}
		}
		p := snapshotOf(key.lo)
		p.ids = append(p.ids, *r)
	}
}

// packChanged adds a counter's current state, or its deletion, to p. A counter that was
// deleted and recreated is listed twice but packed once.
func (s *shard) packChanged(now Instant, id counterKey, p *snapshot) {
	at := s.cells.find(id.cellKey, id.algorithm)
	if at < 0 {
		p.deleted = append(p.deleted, id)
		return
	}

	e := s.cells.at(at)
	if e.flags&dirty == 0 {
		return
	}

	e.flags &^= dirty

	packed := s.packCell(now, e, p)
	if !packed {
		// The counter is unused, expired or pinned, so the replica must not keep an older state.
		p.deleted = append(p.deleted, id)
	}
}
