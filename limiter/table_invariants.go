package limiter

import "github.com/murmurate/murmurate/internal/invariants"

// These checks verify the invariants that the comments of their types list. They run under the
// shard's lock after most calls, so none of them walks a whole store.

// checkInvariants checks the shard and its stores.
func (s *shard) checkInvariants() {
	s.cells.checkInvariants()
	invariants.Check(0 <= s.unlabeled && s.unlabeled <= s.cells.live, "shard: unlabeled counts some of its cells")
	if s.budget.groups != nil {
		invariants.Check(len(s.cells.places()) == len(s.cells.control), "shard: a table that forgets has a place for each cell")
	}

	// Other shards change the budgets concurrently, but their parts are never negative.
	if s.holds != nil {
		s.holds.checkInvariants()
		subjects := int64(len(s.holds.open)) // each has at least one hold
		invariants.Check(s.budget.holds.used.Load() >= subjects, "shard: the budget counts its open holds")
	}
	if s.ids != nil {
		s.ids.checkInvariants()
		records := int64(len(s.ids.records))
		invariants.Check(s.budget.ids.used.Load() >= records, "shard: the budget counts its call IDs")
	}

	if s.tentative != nil {
		s.tentative.checkInvariants()
	}
}

// checkPinned checks the durable counters of a call that DoPinned has decided.
func (s *shard) checkPinned(call *Call) {
	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.isPinned() {
			continue
		}
		if at := s.find(call.Subject, c); at >= 0 {
			flags := s.cells.at(at).flags
			invariants.Check(flags&pinned != 0, "shard: DoPinned leaves durable counters pinned")
			invariants.Check(s.cells.at(at).essential(), "shard: a pinned counter is essential")
			invariants.Check(flags&dirty == 0, "shard: DoPinned leaves no durable counter dirty")
		}
	}
}

func (s *cells) checkInvariants() {
	groups := len(s.control)
	invariants.Check(len(s.entries) == groups*groupSize, "cells: each group has groupSize cells")
	invariants.Check(0 <= s.live && s.live <= s.filled, "cells: live is between 0 and filled")
	invariants.Check(int(s.filled) <= groups*maxFilledPerGroup, "cells: at most 7/8 of the cells are filled")
}

func (b *holdStore) checkInvariants() {
	invariants.Check(len(b.ended) <= len(b.order), "holdStore: every ended hold is in order")
}

// checkSubject checks the open holds of one subject.
func (b *holdStore) checkSubject(subject Subject) {
	open, listed := b.open[subject]
	invariants.Check(!listed || len(open) > 0, "holdStore: no list of open holds is empty")
	invariants.Check(len(open) <= maxSubjectHolds, "holdStore: a subject has at most maxSubjectHolds holds")

	for i := range open {
		if h := &open[i]; h.isLoan() {
			ofOneBucket := len(h.units) == 1 && h.units[0].algorithm == TokenBucket
			invariants.Check(ofOneBucket, "holdStore: a loan holds units of one token bucket")
		}
	}
}

func (b *tentativeStore) checkInvariants() {
	invariants.Check(len(b.charges) < maxTentative+MaxCharges, "tentativeStore: at most one call exceeds maxTentative")
}

func (b *idStore) checkInvariants() {
	n := len(b.records)
	invariants.Check(n <= b.peak && b.peak <= maxShardIDs, "idStore: len(records) <= peak <= maxShardIDs")
	invariants.Check(len(b.index) <= n, "idStore: every key in index has a record")

	if n > 0 {
		newest := &b.records[n-1]
		invariants.Check(b.find(newest.key) == newest, "idStore: index points to the latest record of a key")
	}
}
