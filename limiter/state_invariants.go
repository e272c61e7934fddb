package limiter

import "github.com/murmurate/murmurate/internal/invariants"

// This file checks the lists that a counter keeps outside its cell, and the snapshots that carry them.

// maxCheckedElements bounds the log entries or holders that one check reads. A list can have
// thousands, and is checked after operations that take constant time.
const maxCheckedElements = 32

// checkInvariants checks the slab's list of free blocks.
func (s *logSlab) checkInvariants() {
	invariants.Check(s.unused >= 0 && s.unused <= len(s.blocks), "logSlab: unused is at most the number of blocks")
	invariants.Check((s.free == 0) == (s.unused == 0), "logSlab: there is a free list exactly if blocks are unused")
}

// checkInvariants checks g and its slab. Of a long log it reads only the oldest entries and the newest block.
func (g callLog) checkInvariants(s *logSlab) {
	s.checkInvariants()
	if g.units == 0 {
		invariants.Check(g == callLog{}, "callLog: a log without units is the zero value")
		return
	}

	if g.lone() {
		invariants.Check(g == callLog{units: g.units, loneAt: g.loneAt}, "callLog: a lone log refers to no block")
		return
	}

	invariants.Check(g.oldest != 0 && g.newest != 0 && g.loneAt == 0, "callLog: any other log has its entries in blocks")
	invariants.Check(g.first < g.endIn(g.oldest), "callLog: the oldest block has an entry")
	invariants.Check(g.end > 0 && g.end <= g.perBlock(), "callLog: the newest block has an entry")
	invariants.Check(s.block(g.newest).next == 0, "callLog: the list ends with the newest block")

	var sum int64
	previous := int64(minClock - 1)
	place := logPlace{block: g.oldest, index: g.first}
	for range maxCheckedElements {
		b := s.block(place.block)
		invariants.Check(b.unitsAt(place.index, g.wide) > 0, "callLog: no entry is empty")
		invariants.Check(b.at[place.index] > previous, "callLog: the times of the entries increase")
		sum += b.unitsAt(place.index, g.wide)
		previous = b.at[place.index]

		place = s.next(g, place)
		if place.block == 0 {
			invariants.Check(sum == g.units, "callLog: units is the sum of the entries")
			return
		}
	}
	invariants.Check(sum < g.units, "callLog: units exceeds the sum of the oldest entries")
}

// checkInvariants checks the store and the list of one counter. Of a long list it reads only the
// end, where holders are usually added.
func (b *holderStore) checkInvariants(id counterKey) {
	invariants.Check(len(b.byCounter) <= b.peak, "holderStore: peak is at least the number of lists")
	invariants.Check(len(b.inline) <= len(b.byCounter), "holderStore: every counter in inline has a list")

	holders := b.byCounter[id]
	invariants.Check(len(holders) > 0, "holderStore: no list is empty")

	_, inline := b.inline[id]
	invariants.Check(inline == holders[0].inline, "holderStore: inline has the lists whose first holder is inline")

	for i := max(len(holders)-maxCheckedElements, 1); i < len(holders); i++ {
		invariants.Check(holders[i-1].expires <= holders[i].expires, "holderStore: a list is sorted by expiry")
	}
}

// checkInvariants checks a snapshot that is about to be encoded.
func (p *snapshot) checkInvariants() {
	invariants.Check(p.incremental || len(p.edits) == 0, "snapshot: only an incremental snapshot has edits")

	for i := range p.cells {
		e := &p.cells[i]
		invariants.Check(e.algorithm() != Concurrency, "snapshot: a concurrency limit has no cell")
		if e.algorithm() == SlidingLog {
			loadLog(e.state).checkInvariants(&p.logs)
		}
	}
	for i := range p.edits {
		p.edits[i].checkInvariants()
	}
}

// checkInvariants checks that the counter has the list that the edit changes.
func (e *counterEdit) checkInvariants() {
	a := e.counter.algorithm
	switch e.listEdit.(type) {
	case logPushed, logRefunded, logSummary:
		invariants.Check(a == SlidingLog, "counterEdit: only a sliding log has log entries")
	case holderAdded, holderRemoved:
		invariants.Check(a == Concurrency, "counterEdit: only a concurrency limit has holders")
	case chargeOpened, chargeClosed:
		invariants.Check(a.known() && a != Concurrency, "counterEdit: cooldowns and concurrency limits have no open charges")
	case chargeRefunded, chargesDrained:
		invariants.Check(a.isBucket(), "counterEdit: only the charges of a bucket drain")
	}
}
