package limiter

import (
	"sync"

	"github.com/murmurate/murmurate/internal/invariants"
)

// A table with TableOptions.Forget never refuses an ordinary entry. A call adds what it needs. If the
// table is then over its bound, the call forgets other counters after it has unlocked its shard.
// So calls do not compete for the room that one of them has freed, and a flood cannot outrun forgetting.

const (
	// ordinaryFloorDivisor divides MaxKeys to give the room that ordinary entries have however many are essential.
	ordinaryFloorDivisor = 4

	// sampleSize is how many counters of a group are compared. A sample spans as many shards as it needs.
	sampleSize = 256
	// maxBatch is the most counters of a sample that are forgotten.
	maxBatch = 16
	// minBatchesPerGroup keeps a batch small in a small group, so that it hardly shortens a probation.
	minBatchesPerGroup = 128

	// maxFruitlessSamples bounds the work of a call that finds nothing to forget.
	maxFruitlessSamples = 8
	// maxGrown bounds shard.grown, and thus what one call forgets.
	maxGrown = 256
)

// forgetter is the state of the scan for counters to forget. Its lock is taken before any other.
type forgetter struct {
	sync.Mutex
	shard, cell int // where the next sample begins
	passedOver  int // counters that were sampled since one could be forgotten
}

// sample has the best counters to forget among those of one account that a scan has seen.
type sample struct {
	of      account
	seen    int
	expired int  // entries that the scan has freed
	lowest  rank // of all candidates
	count   int  // of candidates

	candidates [maxBatch]counterKey
}

// excess returns how many ordinary entries the table has beyond its bound. It is negative if there is room.
func (b *budgets) excess() int64 {
	ordinary, essential := b.groups.totals()
	return ordinary - max(b.limit-essential, b.limit/ordinaryFloorDivisor, 1)
}

// unlockAndForget unlocks a shard after a call, and makes up for the entries that it has gained.
func (t *Table) unlockAndForget(s *shard) {
	grown := int(s.grown)
	now := s.clock
	s.grown = 0
	s.mu.Unlock()

	// Freeing more than was added brings a table back down after a takeover.
	if grown > 0 {
		t.forget(now, 2*grown)
	}
}

// sweepGroups does the part of [Table.Sweep] that only a table that forgets needs.
func (t *Table) sweepGroups(now Instant, budget int) {
	for o := range t.budget.groups {
		t.budget.groups[o].freePlaces()
		t.budget.restoreReserve(Origin(o))
	}

	// A table of replicas must keep what their owners keep.
	if t.partitions.anyOpen() {
		t.forget(now, max(budget/(sampleSize/maxBatch), 1))
	}
}

// forget frees entries until the table is within its bound, or at least enough are freed.
// No shard may be locked.
func (t *Table) forget(now Instant, enough int) {
	for fruitless := 0; enough > 0 && fruitless < maxFruitlessSamples && t.budget.excess() > 0; {
		freed := t.forgetBatch(now)
		enough -= freed
		if freed == 0 {
			fruitless++
		} else {
			fruitless = 0
		}
	}
}

// forgetBatch forgets the counters of the lowest rank in one sample of the largest group, and
// returns the entries freed.
func (t *Table) forgetBatch(now Instant) (freed int) {
	f := &t.forgetter
	f.Lock()
	defer f.Unlock()

	// Another call may have made room while this one waited, and expired entries cost nothing to lose.
	if t.budget.excess() > 0 {
		t.reclaim(now)
	}
	victim, found := t.budget.groups.largest()
	if !found || t.budget.excess() <= 0 {
		return 0
	}

	picked := sample{of: victim, lowest: rankBan}
	t.sampleLocked(now, &picked)
	if picked.expired > 0 {
		return picked.expired
	}

	g := t.budget.groups.of(victim)
	if picked.count == 0 {
		// The whole group can be on probation if it is tiny, or if its older counters have expired.
		f.passedOver += picked.seen
		if int64(f.passedOver) >= g.cells.Load() {
			f.passedOver = 0
			g.nextCohort()
		}
		return 0
	}
	f.passedOver = 0

	batch := int(min(g.ordinary.Load()/minBatchesPerGroup, maxBatch))
	for _, id := range picked.candidates[:picked.count] {
		freed += t.forgetCounter(id, &picked)
		if freed >= batch {
			break
		}
	}

	// A table that stays over its bound has taken over partitions. No new keys displaced these entries.
	if t.budget.excess() <= 0 {
		g.noteDisplaced(freed)
	}
	return freed
}

// largest returns the account in which to forget: that with the most ordinary entries.
//
// A caller can spread a flood over many invented inline limits, each smaller than a policy.
// So against the other origins, the largest inline limit stands for them all.
func (gs *groups) largest() (victim account, found bool) {
	var most int64
	for o := range gs {
		place, entries := gs[o].largest()
		if Origin(o) == OriginInline && entries > 0 {
			entries = gs[o].ordinary.Load()
		}
		if entries > most {
			most = entries
			victim = account{origin: Origin(o), place: place}
		}
	}
	return victim, most > 0
}

// largest returns the group with the most ordinary entries, among those that have a cell to forget.
func (o *originGroups) largest() (place uint8, entries int64) {
	for i := range o.used() {
		g := &o.all[i]
		if n := g.ordinary.Load(); n > entries && g.cells.Load() > 0 {
			place = uint8(i)
			entries = n
		}
	}
	return place, entries
}

// sampleLocked scans on until p is complete, or it has been through all shards. t.forgetter must be locked.
func (t *Table) sampleLocked(now Instant, p *sample) {
	f := &t.forgetter
	size := int(min(t.budget.groups.of(p.of).cells.Load(), sampleSize))

	// Allow one extra shard, because the first visit may start mid-shard.
	for finished := 0; p.seen < size && finished <= len(t.shards); {
		s := &t.shards[f.shard]
		s.mu.Lock()
		t.advance(s, now)
		end := min(f.cell+maxVisit, s.cells.len())
		for ; f.cell < end && p.seen < size; f.cell++ {
			if s.cells.full(f.cell) && s.cells.place(f.cell) == p.of.place {
				p.consider(s, f.cell, &t.partitions)
			}
		}
		done := f.cell >= s.cells.len()
		s.mu.Unlock()

		if done {
			f.cell = 0
			f.shard = (f.shard + 1) % len(t.shards)
			finished++
		}
	}
}

// consider adds cell i of a locked shard to p, if it is in p's account. The cell must have that account's place.
func (p *sample) consider(s *shard, i int, partitions *partitions) {
	e := s.cells.at(i)
	if e.essential() || e.origin() != p.of.origin {
		return
	}

	p.seen++
	if e.expires.passed(s.clock.Mono) {
		s.remove(i)
		p.expired++
		return
	}

	s.budget.groups.of(p.of).updateProbation(e)
	improves := e.rank() < p.lowest || (e.rank() == p.lowest && p.count < maxBatch)
	if !improves || e.onProbation() || !partitions.isOpen(partitions.of(e.id.lo)) {
		return
	}

	if e.rank() < p.lowest {
		p.lowest = e.rank()
		p.count = 0
	}
	p.candidates[p.count] = e.counter()
	p.count++
}

// forgetCounter forgets a candidate of p, and returns the entries freed.
func (t *Table) forgetCounter(id counterKey, p *sample) (freed int) {
	partition := t.partitions.of(id.lo)
	s := t.shard(partition)
	s.mu.Lock()
	defer s.mu.Unlock()

	// The shard was unlocked after the scan, so calls may have changed the counter.
	i := s.cells.find(id.cellKey, id.algorithm)
	if i < 0 || !t.partitions.isOpen(partition) {
		return 0
	}
	e := s.cells.at(i)
	if s.accountOf(e) != p.of || e.rank() > p.lowest || e.onProbation() {
		return 0
	}

	t.budget.groups.of(p.of).forgotten.Add(1)
	t.budget.groups[p.of.origin].forgotten.Add(1)
	return s.forgetCell(i)
}

// forgetCell removes a counter or cooldown here and on the replicas, and returns the entries freed.
// Holds stay open, because they have reserved the entries for a new counter.
func (s *shard) forgetCell(i int) (freed int) {
	e := s.cells.at(i)
	if invariants.Enabled {
		invariants.Check(!e.essential() && e.flags&pinned == 0, "shard: no essential or pinned counter is forgotten")
	}

	counter := counterKey{cellKey: e.id, algorithm: e.algorithm() &^ cooldownBit}
	freed = 1 + s.blocksOf(e)
	s.markDirty(e)
	s.remove(i)

	// A cooldown keeps charges open after their counter has expired. They go with it only then.
	if s.cells.find(counter.cellKey, counter.algorithm) >= 0 {
		return freed
	}

	// Refunding an earlier charge must not remove units from the key's next counter.
	s.tentative.reset(counter)
	if s.receipts != nil && len(s.receipts.open[counter]) > 0 {
		freed += len(s.receipts.open[counter])
		s.dropOpenCharges(counter)
		s.changes.addList(counter)
	}
	return freed
}
