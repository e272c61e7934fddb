package limiter

import (
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/invariants"
)

// A sweep locks one shard per visit. A visit costs at least minVisit cells of the budget,
// so that empty shards count too. It scans at most maxVisit cells, so that it holds the
// lock for only microseconds.
const (
	minVisit = 16
	maxVisit = 1024
)

// cellsPerValue is how many cells a sweep scans in the time that it takes for a Redis value.
const cellsPerValue = 4

// reclaimBudget is the number of cells that a call sweeps when it finds the table full.
const reclaimBudget = 512

// Sweep removes expired state, scanning about budget cells from where the last sweep
// stopped. It returns the number of counters, receipts and concurrency slots removed. It
// also shrinks mostly empty shards, each of which is locked while its counters move.
// If room is short, it evicts idle Redis keys that have no expiry.
//
// The table's owner must call Sweep regularly. It stops after one pass over the table, so a
// large budget means a full sweep.
func (t *Table) Sweep(now Instant, budget int) (dropped int) {
	now = now.clamp()
	t.sweep.Lock()
	dropped = t.sweepLocked(now, budget)
	t.sweep.Unlock()

	if t.options.Forget {
		t.sweepGroups(now, budget)
	}
	return dropped
}

// sweepProgress detects when a full pass has found nothing to remove. Counters expire only
// at tick boundaries, so reclaim can skip the rest of that tick.
type sweepProgress struct {
	tick      tick          // time of the last visit
	fruitless int           // shards finished since the tick began or something was removed
	exhausted atomic.Uint32 // last tick in which a full pass found nothing
}

// recordVisit records that sweeping part of a shard removed dropped items. done is set if it
// reached the shard's end. After a full pass that removed nothing, reclaim does not sweep again
// in this tick.
func (s *sweepProgress) recordVisit(now Instant, dropped int, done bool, shards int) {
	if at := tickAt(now.Mono); at != s.tick || dropped > 0 {
		s.tick = at
		s.fruitless = 0
	}
	if done {
		s.fruitless++
	}
	if s.fruitless > shards { // one extra, because the first visit may have started mid-shard
		s.exhausted.Store(uint32(s.tick))
	}
}

// reclaim runs a short sweep of a full table and reports whether it freed anything. It does
// nothing if another sweep is running, or if a full pass found nothing in this tick.
func (t *Table) reclaim(now Instant) bool {
	if t.sweep.exhausted.Load() == uint32(tickAt(now.Mono)) {
		return false
	}
	if !t.sweep.TryLock() {
		return false
	}
	defer t.sweep.Unlock()
	return t.sweepLocked(now, reclaimBudget) > 0
}

// sweepLocked implements Sweep. t.sweep must be locked.
func (t *Table) sweepLocked(now Instant, budget int) (dropped int) {
	// Allow one extra shard, because the first visit may start mid-shard.
	for finished := 0; budget > 0 && finished <= len(t.shards); {
		from := t.sweep.cell
		s := &t.shards[t.sweep.shard]
		visit := min(budget, maxVisit)

		evicted := t.evictIdle(s, now, from, visit)
		expired, next, done := s.sweep(&t.clock, now, from, visit)
		dropped += evicted + expired
		budget -= max(next-from, minVisit)

		t.sweep.cell = next
		t.sweep.recordVisit(now, evicted+expired, done, len(t.shards))
		if done {
			t.sweep.cell = 0
			t.sweep.shard = (t.sweep.shard + 1) % len(t.shards)
			finished++
		}
	}
	return dropped
}

// sweep locks the shard and removes expired counters from n cells, starting at from. After
// the last cell it also sweeps the shard's other state. It returns the number of items
// removed, the next cell, and whether the shard is finished.
func (s *shard) sweep(clock *tableClock, now Instant, from, n int) (dropped, next int, done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.clock = clock.advance(now, s.clock)
	next = min(from+n, s.cells.len())
	dropped = s.dropExpired(s.clock, from, next)
	if next < s.cells.len() {
		return dropped, next, false
	}

	// The caller subtracts next-from from its budget, so this makes it count the values too.
	next += cellsPerValue * min(s.valueCount(), valueSample)

	s.sweepHolds(s.clock)
	dropped += s.sweepHolders(s.clock)
	dropped += s.sweepReceipts(s.clock)
	dropped += s.sweepValues(s.clock)
	s.sweepIDs(s.clock)
	s.batches.deleteFunc(func(b batchRecord) bool { return b.expires <= s.clock.Mono })

	if s.cells.sparse() {
		dropped += s.rebuild(s.clock, 0)
	}
	if s.logs != nil && s.logs.sparse() {
		s.compactLogs()
	}

	if invariants.Enabled {
		s.checkInvariants()
	}
	return dropped, next, true
}
