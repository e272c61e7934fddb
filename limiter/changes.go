package limiter

import (
	"maps"
	"slices"
	"sync/atomic"
)

// changes is what the copies of a shard's counters do not know yet. It names
// what calls have changed, be it gone since, and its state is told as it then
// is. Nothing is noted of what expires, as it does so in the copies too.
//
// Nil notes nothing.
type changes struct {
	dirtyShards *atomic.Uint64 // of the table: one bit for each shard that has changes
	bit         uint64
	news        chan<- struct{} // of the table, with room for one

	counters []counterKey            // those that exist are marked as noted
	initial  [5]counterKey           // the memory of counters while they fit
	lists    map[counterKey]struct{} // of the holders, or of the open charges, of these
	holds    map[Subject]struct{}    // those open on these
	ended    []endedHold
	settled  []settledCharge
	batches  map[batchKey]struct{}
	ids      []slotKey
}

// keptChanges are those for which a shard keeps room.
const maxReusedChanges = 64

// newChanges is for the i-th shard of a table.
func newChanges(t *Table, i int) *changes {
	c := &t.changes[i]
	*c = changes{dirtyShards: &t.changed[i/64], bit: 1 << (i % 64), news: t.news, counters: c.initial[:0]}
	return c
}

// note notes that a call has changed the counter at e, or is about to remove it.
func (s *shard) markDirty(e *slot) {
	if s.changes != nil && e.flags&dirty == 0 { // inlined, for nearly every call
		s.changes.addCounter(e)
	}
}

// counter notes the counter at e for the first time. Inlined into the callers of
// note it would cost each take 12 ns.
//
//go:noinline
func (c *changes) addCounter(e *slot) {
	e.flags |= dirty
	c.counters = append(c.counters, e.counter())
	c.notify()
}

func (c *changes) addList(of counterKey) {
	if c != nil {
		addToSet(&c.lists, of)
		c.notify()
	}
}

func (c *changes) addHolds(on Subject) {
	if c != nil {
		addToSet(&c.holds, on)
		c.notify()
	}
}

func (c *changes) addEnded(h endedHold) {
	if c != nil {
		c.ended = append(c.ended, h)
		c.notify()
	}
}

func (c *changes) addSettled(s settledCharge) {
	if c != nil {
		c.settled = append(c.settled, s)
		c.notify()
	}
}

func (c *changes) addBatch(key batchKey) {
	if c != nil {
		addToSet(&c.batches, key)
		c.notify()
	}
}

func (c *changes) addID(key slotKey) {
	if c != nil {
		c.ids = append(c.ids, key)
		c.notify()
	}
}

func addToSet[K comparable](set *map[K]struct{}, key K) {
	if *set == nil {
		*set = make(map[K]struct{})
	}
	(*set)[key] = struct{}{}
}

// tell lets the table know that there are changes. The shared line of memory is
// written once between two looks, and only read otherwise.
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

// forgetChanges drops those of subjects that are mine, by their Lo.
func (s *shard) forgetChanges(match func(lo uint64) bool) {
	c := s.changes
	if c == nil {
		return
	}
	c.counters = slices.DeleteFunc(c.counters, func(id counterKey) bool {
		if !match(id.lo) {
			return false
		}
		if at := s.slots.find(id.slotKey, id.algorithm); at >= 0 {
			s.slots.at(at).flags &^= dirty
		}
		return true
	})
	maps.DeleteFunc(c.lists, func(id counterKey, _ struct{}) bool { return match(id.lo) })
	maps.DeleteFunc(c.holds, func(on Subject, _ struct{}) bool { return match(on.Lo) })
	c.ended = slices.DeleteFunc(c.ended, func(h endedHold) bool { return match(h.lo) })
	c.settled = slices.DeleteFunc(c.settled, func(s settledCharge) bool { return match(s.lo) })
	c.ids = slices.DeleteFunc(c.ids, func(key slotKey) bool { return match(key.lo) })
	maps.DeleteFunc(c.batches, func(key batchKey, _ struct{}) bool {
		b := s.findBatch(key)
		return b == nil || match(b.lo)
	})
}

// prefetchChanged asks for the first of the counters that packChanges will read.
func (s *shard) prefetchChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.changes.counters[:min(len(s.changes.counters), maxReusedChanges)] {
		s.addresses.prefetch(id.hash())
	}
}

// packChanges packs what has changed, each into the parcel of its subject's Lo,
// and forgets it.
func (s *shard) packChanges(now Instant, snapshotOf func(lo uint64) *snapshot) {
	c := s.changes
	for _, id := range c.counters {
		s.packChanged(now, id, snapshotOf(id.lo))
	}
	for id := range c.lists {
		if p := snapshotOf(id.lo); id.algorithm == Concurrency {
			s.packHolders(now, id, p)
		} else {
			s.packCharges(id, p)
		}
	}
	for subject := range c.holds {
		s.packHolds(now, subject, snapshotOf(subject.Lo))
	}
	for _, h := range c.ended {
		if p := snapshotOf(h.lo); now.Mono-h.at <= endedHoldRetention {
			p.ended = append(p.ended, h)
		}
	}
	for _, settled := range c.settled {
		if p := snapshotOf(settled.lo); settled.ends > now.Mono {
			p.settled = append(p.settled, settled)
		}
	}
	for key := range c.batches {
		if b := s.findBatch(key); b != nil {
			p := snapshotOf(b.lo)
			p.batches = append(p.batches, *b)
		}
	}
	for _, key := range c.ids {
		r := s.ids.find(key)
		if r == nil { // the copy must forget it too
			r = &idRecord{key: key, expires: now.Mono}
		}
		p := snapshotOf(key.lo)
		p.ids = append(p.ids, *r)
	}
	c.ids = nil
	if len(c.counters) <= len(c.initial) || cap(c.counters) > maxReusedChanges {
		c.counters = c.initial[:]
	}
	c.counters, c.lists, c.holds, c.ended, c.settled, c.batches = c.counters[:0], nil, nil, nil, nil, nil
}

// packChanged packs a counter as it is, which may be gone. Of one that went and
// came again between there are two changes, of which the first tells it.
func (s *shard) packChanged(now Instant, id counterKey, p *snapshot) {
	at := s.slots.find(id.slotKey, id.algorithm)
	if at < 0 {
		p.deleted = append(p.deleted, id)
		return
	}
	if e := s.slots.at(at); e.flags&dirty != 0 {
		if e.flags &^= dirty; !s.packSlot(now, e, p) {
			p.deleted = append(p.deleted, id)
		}
	}
}
