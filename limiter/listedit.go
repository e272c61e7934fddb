package limiter

// A counter can have thousands of log entries, holders or open charges. So its owner records each
// change to those lists as an edit, and a replica applies the edits in the same order.
//
// An edit does not find an element by its index or its time. A replica expires elements by itself,
// and each message shifts the times in it by its own delay.

// listEdit is one change to the lists of a counter.
type listEdit interface {
	// apply makes the change in a replica, even if that exceeds the table's bounds. It reports
	// false if the replica lacks something that the edit needs.
	apply(s *shard, now Instant, id counterKey) bool
	// write encodes the kind and the fields of the edit.
	write(w *writer, a Algorithm)
}

// counterEdit is an edit and the counter that it applies to.
//
// Invariant: the counter's algorithm has the list that the edit changes. A replica rejects a whole
// state that has any other edit.
type counterEdit struct {
	counter counterKey
	listEdit
}

// logPushed appends an entry to a log.
type logPushed struct {
	at, units int64
	origin    Origin
}

func (e logPushed) apply(s *shard, now Instant, id counterKey) bool {
	i := s.cells.find(id.cellKey, SlidingLog)
	if i < 0 {
		s.rebuildIfFull(now)
		s.budget.add(1)
		i = s.insert(id.cellKey, SlidingLog, e.origin, label{})
	}
	to := s.cells.at(i)

	// A later edit may rebuild the hash table, which must not drop this cell as expired. The logSummary
	// that follows the log's edits sets the real expiry, and the label.
	to.expires = never

	// An earlier message may have been slower than this one.
	// Its entries then have later times here, and the log must stay in time order.
	log := loadLog(to.state)
	if log.units > 0 {
		e.at = max(e.at, s.logs.newestAt(log))
	}
	addedBlocks := s.addToLog(to, &log, s.logs.chargeAt(&log, e.at, e.units, e.at))
	s.budget.add(addedBlocks)
	return true
}

// logRefunded removes units from the entry of an open charge. Without a receipt, it removes the newest units.
type logRefunded struct {
	receipt ReceiptID
	units   int64
}

func (e logRefunded) apply(s *shard, _ Instant, id counterKey) bool {
	i := s.cells.find(id.cellKey, SlidingLog)
	if i < 0 {
		return true // all of its entries have expired here
	}
	if e.receipt == (ReceiptID{}) {
		s.refundNewestOfLog(s.cells.at(i), e.units)
		return true
	}

	at := s.receipts.indexOf(id, e.receipt)
	if at < 0 {
		return false
	}
	s.refundLogEntry(s.cells.at(i), &s.receipts.open[id][at], e.units, maxClock) // the owner has found the entry
	return true
}

// logSummary ends the edits of a log in a flush, with the units and the expiry that the log has at its
// owner. A replica does not know the limit's period, so this is how it drops old entries: it keeps
// only that many of the newest units, and deletes the log if there are none.
type logSummary struct {
	units   int64
	expires tick
	label   label
}

func (e logSummary) apply(s *shard, _ Instant, id counterKey) bool {
	i := s.cells.find(id.cellKey, SlidingLog)
	if i < 0 {
		return true // all of its entries have expired here
	}
	if e.units == 0 {
		s.remove(i)
		return true
	}
	to := s.cells.at(i)
	log, freed := s.logs.keepNewest(loadLog(to.state), e.units)
	to.state = log.state()
	to.expires = e.expires
	s.freeBlocks(to, freed)
	s.adoptLabel(to, to.origin(), e.label)
	return true
}

// holderAdded gives a lease a slot. A renewal is a holderRemoved followed by a holderAdded.
type holderAdded holder

func (e holderAdded) apply(s *shard, now Instant, id counterKey) bool {
	s.budget.add(1)
	s.countHolder((*holder)(&e))
	holders := s.liveHolders(now, id)
	s.setHolders(id, insertHolder(holders, holder(e)))
	return true
}

// holderRemoved frees the slot of a lease.
type holderRemoved LeaseID

func (e holderRemoved) apply(s *shard, now Instant, id counterKey) bool {
	s.removeHolder(now, id, LeaseID(e))
	return true
}

// chargeOpened appends an open charge.
type chargeOpened openCharge

func (e chargeOpened) apply(s *shard, _ Instant, id counterKey) bool {
	if id.algorithm == SlidingLog {
		// The charge's entry has just been pushed, and logPushed may have given it a later time.
		// The charge needs that same time to find its entry.
		i := s.cells.find(id.cellKey, SlidingLog)
		if i < 0 || s.cells.at(i).unused() {
			return false
		}
		log := loadLog(s.cells.at(i).state)
		e.position = logPosition{at: s.logs.newestAt(log)}.state()
	}

	if s.receipts == nil {
		s.receipts = newReceiptStore()
	}
	s.budget.add(1)
	s.appendCharge(id, s.receipts.open[id], openCharge(e))
	return true
}

// chargeClosed removes an open charge.
type chargeClosed ReceiptID

func (e chargeClosed) apply(s *shard, _ Instant, id counterKey) bool {
	s.dropOpenCharge(id, ReceiptID(e))
	return true
}

// chargeRefunded takes the refund of a bucket's open charge off the positions of the later ones.
type chargeRefunded struct {
	receipt ReceiptID
	bucketRefund
}

func (e chargeRefunded) apply(s *shard, _ Instant, id counterKey) bool {
	at := s.receipts.indexOf(id, e.receipt)
	if at < 0 {
		return false
	}
	e.subtractFromAll(s.receipts.open[id][at+1:])
	return true
}

// chargesDrained leaves the open charges of a bucket nothing to refund.
type chargesDrained struct{}

func (chargesDrained) apply(s *shard, _ Instant, id counterKey) bool {
	s.drainCharges(id)
	return true
}

// moveLogEntry applies two edits as one if they replace a log's newest entry with a larger one, and
// reports whether they do. Applied one by one, they would search the whole log. And after a slower
// message they would move the entry back in time, where its open charges do not look for it.
func (s *shard) moveLogEntry(first, second counterEdit) bool {
	removed, isRefund := first.listEdit.(logRefunded)
	pushed, isPush := second.listEdit.(logPushed)
	if !isRefund || !isPush || first.counter != second.counter || removed.receipt != (ReceiptID{}) {
		return false
	}
	i := s.cells.find(first.counter.cellKey, SlidingLog)
	if i < 0 || s.cells.at(i).unused() {
		return false
	}
	to := s.cells.at(i)
	log := loadLog(to.state)
	if removed.units != s.logs.newestUnits(log) || pushed.units <= removed.units {
		return false
	}

	to.expires = never // as in logPushed
	newest := s.logs.newestAt(log)
	c := s.logs.chargeAt(&log, max(pushed.at, newest), pushed.units-removed.units, newest)
	addedBlocks := s.addToLog(to, &log, c)
	s.budget.add(addedBlocks)
	return true
}

// applyEdits applies the edits of an incremental snapshot, after its other contents.
func (s *shard) applyEdits(now Instant, p *snapshot) {
	for i := 0; i < len(p.edits); i++ {
		e := p.edits[i]
		if i+1 < len(p.edits) {
			moved := s.moveLogEntry(e, p.edits[i+1])
			if moved {
				i++
				continue
			}
		}

		applied := e.apply(s, now, e.counter)
		if !applied {
			p.missed = true
		}
	}
}
