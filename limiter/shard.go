package limiter

import (
	"sync"
	"unsafe"
)

// shard is an independently locked part of a table. All counters of a subject are in one
// shard, so one lock covers a call. Its methods require mu to be held, except for sweep
// and purge, which acquire it.
//
// Invariants, besides those of its stores:
//   - The table's budgets count each of its open holds and call IDs.
//   - After [Table.DoPinned], the call's durable counters are pinned and not dirty. So the table
//     does not replicate them, but notices if an ordinary call changes them.
type shard struct {
	shardFields
	// Padding keeps adjacent shards from sharing cache lines, which processors fetch in pairs.
	_ [128 - unsafe.Sizeof(shardFields{})%128]byte
}

// shardFields are guarded by mu.
type shardFields struct {
	mu     sync.Mutex
	clock  Instant // latest time of any call on this shard
	cells  cells
	budget *budgets // shared by all shards
	// pausedUntil is an Instant.Mono by which all pauses in the shard have ended. Calls after that
	// time skip the lookup of their subject's pause.
	pausedUntil int64
	// In a table that forgets, grown counts the entries that were added since a call last made up
	// for them, and unlabeled the cells of unknown group, other than Redis keys.
	grown, unlabeled int32

	holds     *holdStore     // nil while there are no holds
	values    *valueStore    // nil while there are none
	changes   *changes       // nil if the table does not track them
	addresses *cellAddresses // for prefetching cells

	// A simple take of a known key reads none of the following fields, so they are not prefetched.

	receipts  *receiptStore   // nil while there are none
	holders   *holderStore    // nil while there are no concurrency leases
	logs      *logSlab        // nil until the first log
	batches   batchStore      // nil until the first reconciled call
	tentative *tentativeStore // nil while there are none
	ids       *idStore        // nil while there are none
	poller    poller

	// These describe the operation that holds mu, and are false between operations.

	loading bool // it merges a whole partition
	pinning bool // it is a DoPinned
	hasRoom bool // it must not be refused; see DurableChange.HasRoom
}

// peek evaluates every limit of call without charging it, and reports whether all admit it.
func (s *shard) peek(now Instant, call *Call, results []Result) bool {
	admitted := true
	open := s.holdsAgainst(call, now)
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		q := request{
			now:         now,
			limit:       c.Limit,
			cost:        c.Cost,
			held:        heldBy(open, c),
			late:        call.isLate(),
			lowPriority: c.LowPriority,
		}

		switch {
		case c.CooldownOnly:
			*r = Result{Allowed: true, Limit: c.Limit.Count, Remaining: int64(c.Limit.params().capacity)}
		case c.Limit.Algorithm == Concurrency:
			concurrency(s.holdersOf(now, call.Subject, c), &q, r)
		default:
			at := s.find(call.Subject, c)
			if at >= 0 && s.mayBeMislabeled(s.cells.at(at), call, c) {
				s.correctLabel(s.cells.at(at), call, call.counterLabel(c))
			}
			s.peekCell(at, &q, r)
			if at >= 0 && !r.Allowed && call.Op.asksAdmission() {
				s.notePoller(now, call, c, s.cells.at(at), r)
			}
		}

		// The algorithms know nothing of tentative charges, loans, cooldowns or pauses. Each of
		// these amends the algorithm's result.
		if !r.Allowed && s.tentative != nil {
			s.tentative.markContended(now, call.Subject, c, q.held, r)
		}
		if q.held > 0 {
			delayRetryForLoans(now, open, c, r)
		}
		if c.Cooldown > 0 {
			s.applyCooldown(now, call.Subject, c, r)
		}
		if s.hasPauses(now) && !c.CooldownOnly {
			s.applyPause(now, call, r)
		}

		admitted = admitted && r.Allowed
	}
	return admitted
}

// anyDenied reports whether at least one of the results is a denial.
func anyDenied(results []Result) bool {
	for i := range results {
		if !results[i].Allowed {
			return true
		}
	}
	return false
}

// take charges every limit if all admit the call.
func (s *shard) take(now Instant, call *Call, results []Result) error {
	simple := len(call.Charges) == 1 && call.Charges[0].isSimple() && call.Receipt == (ReceiptID{})
	if simple && !s.hasPauses(now) && len(s.holdsOn(call.Subject, now)) == 0 {
		return s.takeOne(now, call, results)
	}
	return s.takeAll(now, call, results)
}

// takeAll is take for any call.
func (s *shard) takeAll(now Instant, call *Call, results []Result) error {
	// Evaluate all limits before charging any, so that a denial leaves nothing to undo.
	admitted := s.peek(now, call, results)
	if !admitted {
		s.startCooldowns(now, call, results)
		return nil
	}
	return s.charge(now, call, results)
}

// charge charges every limit of a call that peek has admitted, or returns ErrFull.
func (s *shard) charge(now Instant, call *Call, results []Result) error {
	// The negative argument asks for an extra entry for each open charge of the call's receipt.
	if err := s.makeRoom(now, call, -call.openChargeCount()); err != nil {
		return err
	}

	open := s.holdsAgainst(call, now)
	for i := range call.Charges {
		if c := &call.Charges[i]; c.changesCounter() {
			q := request{now: now, limit: c.Limit, cost: c.Cost, held: heldBy(open, c), take: true}
			s.chargeOne(call, c, &q, &results[i])
		}
	}
	s.recordOpenCharges(now, call, results)
	return nil
}

// isSimple reports whether c needs only its own counter: no holders or cooldown.
func (c *Charge) isSimple() bool {
	return c.Limit.Algorithm != Concurrency && c.Cooldown == 0
}

// takeOne evaluates and charges a call in one pass. The call must have one simple charge
// and no receipt, and its subject no holds or pause.
func (s *shard) takeOne(now Instant, call *Call, results []Result) error {
	c := &call.Charges[0]
	r := &results[0]
	i := s.cells.find(cellKeyOf(call.Subject, c.Tag), c.Limit.Algorithm)
	if i < 0 {
		return s.takeNew(now, call, results)
	}

	var q request // a composite literal would be copied, which makes a take a tenth slower
	q.now = now
	q.limit = c.Limit
	q.cost = c.Cost
	q.take = true

	e := s.cells.at(i)
	if s.mayBeMislabeled(e, call, c) {
		s.correctLabel(e, call, call.counterLabel(c))
	}

	switch {
	case e.algorithm().isBucket():
		// Most token buckets keep their rate, and have numbers that fit in 64-bit arithmetic.
		decided := false
		if e.algorithm() == TokenBucket && e.rateUnchanged(c.Limit) {
			decided = takeTokens64(&e.state, now.Mono, c, r)
		}
		if !decided {
			q.lowPriority = c.LowPriority
			seen := s.loadBucket(e, &q)
			next := evaluate(seen, &q, r)
			s.store(e, &q, seen, next)
		}
	case e.algorithm() == SlidingLog:
		if err := s.takeFromLog(e, call, &q, r); err != nil {
			return err
		}
	default:
		e.state = evaluate(e.state, &q, r)
	}

	if !r.Allowed {
		s.notePoller(now, call, c, e, r)
		if s.tentative != nil {
			s.tentative.markContended(now, call.Subject, c, 0, r)
		}
	}
	s.updateExpiry(e, &q, r)
	return nil
}

// takeNew continues takeOne for a counter that has no cell, and inserts one if the
// call is charged.
func (s *shard) takeNew(now Instant, call *Call, results []Result) error {
	c := &call.Charges[0]
	if c.Group == unnamedGroup && s.copyShared(now, call, c) {
		return s.takeOne(now, call, results)
	}
	if c.Limit.Algorithm == SlidingLog {
		return s.takeAll(now, call, results) // even its first entry may need a block
	}

	r := &results[0]
	q := request{now: now, limit: c.Limit, cost: c.Cost, take: true}
	next := evaluate(state{}, &q, r)
	if !r.Allowed || c.Cost == 0 {
		return nil
	}

	s.rebuildIfFull(now)
	if !s.reserveForCall(now, call, 1) {
		return ErrFull
	}

	at := s.insertCounter(call, c)
	e := s.cells.at(at)
	e.state = next
	if e.algorithm().isBucket() {
		e.pace = paceOf(c.Limit.params().count)
	}
	s.updateExpiry(e, &q, r)
	return nil
}

// insert adds an unused cell and returns its index. The caller must have made room.
func (s *shard) insert(id cellKey, a Algorithm, o Origin, l label) int {
	if s.receipts != nil && a.isBucket() {
		// Open charges can outlive their bucket's cell. Their units have drained, so settling
		// them must not refund what later calls put into the new cell.
		s.drainCharges(counterKey{cellKey: id, algorithm: a})
	}

	i := s.cells.insert(id, a)
	s.enroll(s.cells.at(i), s.accountFor(o, l), l)
	return i
}

// insertCounter is insert for the counter that call charges with c.
func (s *shard) insertCounter(call *Call, c *Charge) int {
	return s.insert(cellKeyOf(call.Subject, c.Tag), c.Limit.Algorithm, c.Origin, call.counterLabel(c))
}

// makeRoomForOne reserves room for one more cell. It returns false if the table is full.
func (s *shard) makeRoomForOne(now Instant, o Origin, l label) bool {
	s.rebuildIfFull(now)
	return s.budget.reserveIn(s.accountFor(o, l), 1)
}

// rebuildIfFull makes sure that the hash table can take one more cell. It reserves no entry.
func (s *shard) rebuildIfFull(now Instant) {
	if !s.cells.hasRoom(1) {
		s.rebuild(now, 1)
	}
}

// reset clears the call's counters, cooldowns, pause, holders and open charges, and then peeks.
func (s *shard) reset(now Instant, call *Call, results []Result) {
	for i := range call.Charges {
		c := &call.Charges[i]
		if c.CooldownOnly {
			if at := s.findCooldown(call.Subject, c); at >= 0 {
				s.markDirty(s.cells.at(at)) // so that the replicas remove it too
				s.remove(at)
			}
			continue
		}

		indexes := [...]int{
			s.find(call.Subject, c),
			s.findCooldown(call.Subject, c),
			s.findPause(call.Subject),
		}
		for _, at := range indexes {
			if at >= 0 {
				s.markDirty(s.cells.at(at)) // so that the replicas remove it too
				s.remove(at)
			}
		}

		id := c.counterOf(call.Subject)
		s.dropHolders(id)
		s.dropOpenCharges(id)
		s.tentative.reset(id)
		s.changes.addList(id)
	}

	s.peek(now, call, results)
}

// updateExpiry sets the expiry and the rank of the counter at e from r. It marks the counter dirty
// if q has charged it, or if the expiry has changed.
func (s *shard) updateExpiry(e *cell, q *request, r *Result) {
	if !e.essential() {
		// Most calls leave the rank as it is. Storing it anyway would delay the next read of the cell.
		if next := rankOf(r.Remaining, q.limit.Capacity()); next != e.rank() {
			e.setRank(next)
		}
	}

	expires := expiry(q.now.Mono, r.ResetAfter)
	if q.charges() && r.Allowed {
		// Under a lowered limit, r describes only a part of the bucket's debt. The cell must
		// stay until the whole debt has drained.
		if e.flags&lowered == 0 || expires > e.expires {
			e.expires = expires
		}
		// This is markDirty, which is too large to be inlined.
		s.budget.markUnsaved()
		s.markUnreplicated(e)
		return
	}

	// A call that charges nothing can only extend the expiry, as when a lower count drains the
	// debt more slowly. With a count of 0 a debt never drains, and its cell would stay forever.
	// A fixed window ends whatever its count is.
	willReset := r.ResetAfter > 0 && (q.limit.Count > 0 || e.algorithm().Windowed())
	if willReset && expires > e.expires {
		e.expires = expires
		s.markDirty(e)
	}
}

// find returns the cell index of c's counter, or -1.
func (s *shard) find(subject Subject, c *Charge) int {
	return s.cells.find(cellKeyOf(subject, c.Tag), c.Limit.Algorithm)
}

// peekCell evaluates q, which must not charge, against the counter in cell i. An index of
// -1 stands for an unused counter.
func (s *shard) peekCell(i int, q *request, r *Result) {
	isLog := q.limit.Algorithm == SlidingLog
	switch {
	case i < 0 && isLog:
		s.logs.slidingLog(callLog{}, q, r)
	case i < 0:
		evaluateWithHolds(state{}, q, r)
	case isLog:
		e := s.cells.at(i)
		log := s.trimLog(e, q)
		s.logs.slidingLog(log, q, r)
		s.updateExpiry(e, q, r)
	default:
		e := s.cells.at(i)
		seen := s.load(e, q)
		evaluateWithHolds(seen, q, r)
		s.updateExpiry(e, q, r)
	}
}

// makeRoom reserves the entries needed to charge call, or returns ErrFull. reserved is the
// number that the caller already has; any surplus is released. A negative reserved asks for that
// many extra entries.
func (s *shard) makeRoom(now Instant, call *Call, reserved int) error {
	counters, others := s.entriesNeeded(call)
	if counters > 0 && !s.cells.hasRoom(counters) {
		// The rebuild may drop expired counters of this very call, so make room for all of its
		// counters, and count again.
		s.rebuild(now, len(call.Charges))
		counters, others = s.entriesNeeded(call)
	}

	missing := counters + others - reserved
	if !s.reserveForCall(now, call, missing) {
		return ErrFull
	}
	return nil
}

// entriesNeeded returns how many counters, and how many log blocks and holders, charging
// call would add. The call's logs must already be trimmed.
func (s *shard) entriesNeeded(call *Call) (counters, others int) {
	for i := range call.Charges {
		ownCounters, ownOthers := s.entriesNeededBy(call, &call.Charges[i])
		counters += ownCounters
		others += ownOthers
	}
	return counters, others
}

// entriesNeededBy is entriesNeeded for one charge of call.
func (s *shard) entriesNeededBy(call *Call, c *Charge) (counters, others int) {
	if call.Op.occupies() && c.occupies() {
		return 0, 1
	}

	settlesWithinEstimate := call.Op == Settle && c.Cost <= call.Charged
	if !c.changesCounter() || settlesWithinEstimate {
		return 0, 0
	}

	log := callLog{}
	if at := s.find(call.Subject, c); at < 0 {
		counters++
	} else if c.Limit.Algorithm == SlidingLog {
		log = loadLog(s.cells.at(at).state)
	}
	if c.Limit.Algorithm == SlidingLog {
		cost := c.Cost
		if call.Op == Settle {
			cost -= call.Charged
		}
		others = s.logBlocksNeeded(&log, c.Limit, cost)
	}
	return counters, others
}

// chargeOne charges an admitted request to c's counter, creating it if necessary. The
// caller must have made room.
func (s *shard) chargeOne(call *Call, c *Charge, q *request, r *Result) {
	i := s.find(call.Subject, c)
	if i < 0 {
		i = s.insertCounter(call, c)
	}
	e := s.cells.at(i)
	if c.Limit.Algorithm == SlidingLog {
		s.admitToLog(e, q, r)
	} else {
		seen := s.load(e, q)
		next := evaluateWithHolds(seen, q, r)
		s.store(e, q, seen, next)
	}
	s.updateExpiry(e, q, r)
}

// remove deletes the counter at i.
func (s *shard) remove(i int) {
	e := s.cells.at(i)
	if e.algorithm() == SlidingLog {
		s.freeBlocks(e, s.logs.drop(loadLog(e.state)))
	}
	s.countCells(s.accountOf(e), -1)
	s.budget.release(1)
	s.budget.markUnsaved()
	s.cells.remove(i)
}

// dropExpired removes the counters in cells [from, to) that have expired. It also ends the
// probations that are over.
func (s *shard) dropExpired(now Instant, from, to int) (dropped int) {
	for i := from; i < to; i++ {
		if !s.cells.full(i) {
			continue
		}
		if e := s.cells.at(i); e.expires.passed(now.Mono) {
			s.remove(i)
			dropped++
		} else if e.onProbation() {
			s.budget.groups.of(s.accountOf(e)).updateProbation(e)
		}
	}
	return dropped
}

// rebuild drops expired counters and resizes the hash table to fit n more. It returns the
// number dropped, and invalidates cell indexes and pointers.
func (s *shard) rebuild(now Instant, n int) (dropped int) {
	dropped = s.dropExpired(now, 0, s.cells.len())
	s.cells = s.cells.rebuilt(n, s.budget.groups != nil)
	s.addresses.set(&s.cells)
	return dropped
}
