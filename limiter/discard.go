package limiter

import "slices"

// discard removes everything of the subjects that are mine, by their Lo, and
// gives its places back.
func (s *shard) discard(mine func(lo uint64) bool) {
	for i := range s.slots.len() {
		if s.slots.full(i) && mine(s.slots.at(i).id.lo) {
			s.remove(i)
		}
	}
	if s.holders != nil {
		for id := range s.holders.of {
			if mine(id.lo) {
				s.dropHolders(id)
			}
		}
	}
	if b := s.book; b != nil {
		for subject := range b.open {
			if mine(subject.Lo) {
				s.dropHolds(subject)
			}
		}
		if b.discardEnded(mine); b.empty() {
			s.book = nil
		}
	}
	if b := s.receipts; b != nil {
		for id := range b.open {
			if mine(id.lo) {
				s.forget(id)
			}
		}
		if s.budget.give(b.discardSettled(mine)); b.empty() {
			s.receipts = nil
		}
	}
	s.discardIDs(mine)
	s.dropBatches(func(b batchRecord) bool { return mine(b.lo) })
}

// discardTold removes everything of which p tells how it is now, but for the counters
// that merge overwrites.
func (s *shard) discardTold(p *parcel) {
	for _, id := range p.gone {
		s.dropCounter(id)
	}
	for i := range p.holds {
		s.dropHolds(p.holds[i].subject)
	}
	for i := range p.holders {
		s.dropHolders(p.holders[i].counterID)
	}
	for i := range p.charges {
		s.forget(p.charges[i].counterID)
	}
}

func (s *shard) dropCounter(id counterID) {
	if at := s.slots.find(id.identity, id.algorithm); at >= 0 {
		s.remove(at)
	}
}

// dropHolds removes all open holds on subject.
func (s *shard) dropHolds(subject Subject) {
	if s.book == nil {
		return
	}
	open := s.book.open[subject]
	for i := range open {
		s.release(&open[i])
	}
	delete(s.book.open, subject)
}

func (b *holdBook) discardEnded(mine func(lo uint64) bool) {
	b.order = slices.DeleteFunc(b.order, func(e endedHold) bool {
		if !mine(e.lo) {
			return false
		}
		delete(b.ended, e.id)
		return true
	})
}

// discardSettled returns how many places that frees.
func (b *receiptBook) discardSettled(mine func(lo uint64) bool) (freed int) {
	b.settled = slices.DeleteFunc(b.settled, func(g generation) bool {
		for id, lo := range g.ids {
			if mine(lo) {
				freed++
				delete(g.ids, id)
			}
		}
		return len(g.ids) == 0
	})
	return freed
}
