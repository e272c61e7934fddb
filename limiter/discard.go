package limiter

import (
	"slices"

	"github.com/murmurate/murmurate/internal/invariants"
)

// discard removes all state of the subjects that match selects, and releases its entries.
func (s *shard) discard(match func(lo uint64) bool) {
	for i := range s.cells.len() {
		if s.cells.full(i) && match(s.cells.at(i).id.lo) {
			s.remove(i)
		}
	}

	if s.holders != nil {
		for id := range s.holders.byCounter {
			if match(id.lo) {
				s.dropHolders(id)
			}
		}
	}

	if s.holds != nil {
		for subject := range s.holds.open {
			if match(subject.Lo) {
				s.dropHolds(subject)
			}
		}
		s.holds.discardEnded(match)
		if s.holds.empty() {
			s.holds = nil
		}
	}

	if s.receipts != nil {
		for id := range s.receipts.open {
			if match(id.lo) {
				s.dropOpenCharges(id)
			}
		}
		s.discardSettled(match)
		if s.receipts.empty() {
			s.receipts = nil
		}
	}

	for key := range s.allValues() {
		if match(key.Lo) {
			s.setValue(key, storedValue{})
		}
	}
	s.discardIDs(match)
	s.batches.deleteFunc(func(b batchRecord) bool { return match(b.lo) })

	if invariants.Enabled {
		s.checkInvariants()
	}
}

// discardReplaced removes the state that the incremental snapshot p deletes or replaces,
// except for counters that merge overwrites in place.
func (s *shard) discardReplaced(p *snapshot) {
	for _, id := range p.deleted {
		s.dropCounter(id)
	}

	for i := range p.holds {
		s.dropHolds(p.holds[i].subject)
	}

	for i := range p.holders {
		s.dropHolders(p.holders[i].counterKey)
	}

	for i := range p.charges {
		s.dropOpenCharges(p.charges[i].counterKey)
	}
}

// dropCounter removes a counter, if it has a cell. It does not record that as a change.
func (s *shard) dropCounter(id counterKey) {
	if at := s.cells.find(id.cellKey, id.algorithm); at >= 0 {
		s.remove(at)
	}
}

// dropHolds removes all open holds on subject.
func (s *shard) dropHolds(subject Subject) {
	if s.holds == nil {
		return
	}
	open := s.holds.open[subject]
	for i := range open {
		s.freeHold(&open[i])
	}
	delete(s.holds.open, subject)
}

// discardEnded forgets the ended holds of the subjects that match selects.
func (b *holdStore) discardEnded(match func(lo uint64) bool) {
	b.order = slices.DeleteFunc(b.order, func(e endedHold) bool {
		if !match(e.lo) {
			return false
		}
		delete(b.ended, e.id)
		return true
	})
}
