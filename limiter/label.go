package limiter

// label is what a table that forgets knows of a counter besides its state. Unlike an account, it
// means the same on every node. The zero value is a counter of unknown group, which is essential.
type label struct {
	group uint32 // Charge.Group
	rank  rank
	young bool // on probation
}

// keeps reports whether the counter of one of c's charges must never be forgotten.
func (c *Call) keeps(charge *Charge) bool {
	l := charge.Limit
	return c.Conserve || l.Durable || l.Billed() || l.Algorithm == Concurrency || charge.Origin == OriginRedis
}

// counterLabel returns the label of a new counter for one of c's charges.
func (c *Call) counterLabel(charge *Charge) label {
	if c.keeps(charge) {
		return label{group: charge.Group}
	}
	return label{group: charge.Group, rank: rankLowest, young: true}
}

// banLabel returns the label of a new cooldown or pause. It records no usage, so it may be
// forgotten even if its limit is durable.
func (c *Call) banLabel(charge *Charge) label {
	if c.Conserve || charge.Origin == OriginRedis {
		return label{group: charge.Group}
	}
	return label{group: charge.Group, rank: rankBan, young: true}
}

// plainLabel returns the label of the plain counter of an Update. Only Envoy's may be forgotten,
// because a Redis key can be a lock.
func (c *Call) plainLabel() label {
	switch {
	case c.origin() != OriginEnvoy:
		return label{}
	case c.Conserve:
		return label{group: c.Charges[0].Group}
	}
	return label{group: c.Charges[0].Group, rank: rankLowest, young: true}
}

// accountFor returns the account of a counter with the given origin and label.
func (s *shard) accountFor(o Origin, l label) account {
	if s.budget.groups == nil || o == OriginRedis {
		return account{origin: o, essential: true}
	}
	return account{origin: o, place: s.budget.groups[o].placeOf(l.group), essential: l.rank == rankEssential}
}

// isAccountFor reports whether a is known to be the account for o and l. It saves a replica the
// lookup of the group for each change.
func (s *shard) isAccountFor(a account, o Origin, l label) bool {
	gs := s.budget.groups
	return gs != nil && a.origin == o && a.essential == (l.rank == rankEssential) && gs.of(a).id.Load() == l.group
}

// accountOf returns the account of one of the shard's cells.
func (s *shard) accountOf(e *cell) account {
	return account{origin: e.origin(), place: s.cells.place(s.cells.indexOf(e)), essential: e.essential()}
}

// labelOf returns the label of one of the shard's cells.
func (s *shard) labelOf(e *cell) label {
	if s.budget.groups == nil {
		return label{}
	}
	g := s.budget.groups.of(s.accountOf(e))
	g.updateProbation(e)
	return label{group: g.id.Load(), rank: e.rank(), young: e.onProbation()}
}

// count adds n entries, which may be negative, to an account. It does not change the budget of MaxKeys.
func (s *shard) count(a account, n int) {
	gs := s.budget.groups
	if gs == nil || n == 0 {
		return
	}

	gs.count(a, n)
	if n > 0 {
		s.grown = min(s.grown+int32(n), maxGrown)
	} else if a.essential {
		gs.repay(a, int64(-n))
	}
}

// countBlocks adds n log blocks, which may be negative, to the origin and the account of e.
func (s *shard) countBlocks(e *cell, n int) {
	if n != 0 {
		s.budget.entries[e.origin()].Add(int64(n))
		s.count(s.accountOf(e), n)
	}
}

// freeBlocks returns n log blocks of e to the budget.
func (s *shard) freeBlocks(e *cell, n int) {
	s.countBlocks(e, -n)
	s.budget.release(n)
}

// countCells adds n cells, which may be negative, to an account and its origin.
func (s *shard) countCells(a account, n int) {
	s.budget.entries[a.origin].Add(int64(n))
	if s.budget.groups == nil {
		return
	}

	s.count(a, n)
	if !a.essential {
		s.budget.groups.of(a).cells.Add(int64(n))
	}
	if a.place == unknownGroup && a.origin != OriginRedis {
		s.unlabeled += int32(n)
	}
}

// enroll puts a cell that is in no account into a, with the rank and the probation of l.
func (s *shard) enroll(e *cell, a account, l label) {
	e.flags = e.flags&^(originFlags|cohortFlags) | cellFlags(a.origin)
	s.cells.setPlace(s.cells.indexOf(e), a.place)
	s.countCells(a, 1)
	if a.essential {
		e.setRank(rankEssential)
		return
	}

	e.setRank(l.rank)
	if l.young {
		g := s.budget.groups.of(a)
		g.startProbation(e)

		// The counters of a whole partition are not new keys, and must not end the probation of others.
		if !s.loading {
			g.noteNewCell()
		}
	}
}

// relabel moves e with its log and open charges to the account for o and l. It reports whether
// that is another account. A counter keeps its group if l names none.
func (s *shard) relabel(e *cell, o Origin, l label) (moved bool) {
	from := s.accountOf(e)
	if s.isAccountFor(from, o, l) {
		return false
	}

	to := s.accountFor(o, l)
	if to.place == unknownGroup && to.origin == from.origin {
		to.place = from.place
	}
	if to == from {
		return false
	}

	blocks := s.blocksOf(e)
	s.countBlocks(e, -blocks)
	s.countCells(from, -1)
	s.enroll(e, to, l)
	s.countBlocks(e, blocks)

	if s.receipts != nil {
		open := s.receipts.open[e.counter()]
		s.uncountCharges(open)
		s.countCharges(e.counter(), open)
	}
	return true
}

// blocksOf returns the number of log blocks that e has.
func (s *shard) blocksOf(e *cell) int {
	if e.algorithm() != SlidingLog {
		return 0
	}
	return s.logs.blocksIn(loadLog(e.state))
}

// mayBeMislabeled reports whether a call might know more of the counter at e than its label says.
// It does not read the cell's group, which would cost every take a cache miss.
func (s *shard) mayBeMislabeled(e *cell, call *Call, c *Charge) bool {
	return s.unlabeled > 0 || (!e.essential() && call.keeps(c))
}

// correctLabel applies l, the label that call would give a new cell, to an existing one.
//
// A cell becomes essential whenever a call says so. It stops being essential only if its group was unknown.
// Otherwise a caller could make a conserved inline limit forgettable by checking it without that option.
func (s *shard) correctLabel(e *cell, call *Call, l label) {
	becomesEssential := l.rank == rankEssential && !e.essential()

	// Other calls, such as a Release, do not say whether the limit is conserved.
	isCheck := call.Op.asksAdmission() || call.Op == Update
	learnsGroup := s.accountOf(e).place == unknownGroup && (isCheck || l.rank == rankEssential)
	if !becomesEssential && !learnsGroup {
		return
	}

	if e.flags&pinned != 0 {
		s.relabel(e, e.origin(), label{group: l.group})
		return
	}
	if moved := s.relabel(e, e.origin(), l); moved {
		s.markDirty(e)
	}
}

// mayBeConserved reports whether e is essential because a call has said so, and not merely because its group is unknown.
func (s *shard) mayBeConserved(e *cell) bool {
	return e.essential() && s.accountOf(e).place != unknownGroup
}

// adoptLabel gives e the origin and the label that its copy from another table has.
func (s *shard) adoptLabel(e *cell, o Origin, l label) {
	// An earlier release drops the origin, which then reads as 0. The higher one is the real one.
	o = max(o, e.origin())

	// It drops the label too, so this table knows better.
	if l == (label{}) && o == e.origin() {
		return
	}

	// Of two copies that were counted apart, one may have been conserved.
	if s.loading && s.mayBeConserved(e) {
		l.rank = rankEssential
	}

	s.relabel(e, o, l)
	if !e.essential() {
		e.setRank(l.rank)
	}
}
