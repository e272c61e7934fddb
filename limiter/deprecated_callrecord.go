package limiter

import "time"

// PreviewRecords returns the records that [Table.CallRecords] will add once call is charged, or
// its hold is confirmed. needs is the result of [Table.Preview]. A caller that stores them
// with the reservations must hide them from [Table.Recall] until then.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores IDs and receipts itself.
func (t *Table) PreviewRecords(now Instant, call *Call, needs []Reservation) (records []WindowCount) {
	if call.Op == Settle {
		return []WindowCount{call.settlementRecord(now)}
	}

	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if call.ID != (CallID{}) && s.hasRoomForIDs() {
		records = append(records, call.IDRecord(now))
	}
	if call.Receipt == (ReceiptID{}) {
		return records
	}

	for _, need := range needs {
		id := call.receiptRecordID(recordOfCharge, call.Charges[need.Charge].Tag)
		resetAfter := time.Duration(need.Window.End - now.Wall)
		end := min(need.Window.End, now.Wall+refundableFor(resetAfter))
		records = append(records, WindowCount{ID: id, Used: need.Units, End: end})
	}
	return records
}

// Recall restores the call records that call needs, in case the table has lost them. The function
// stored must return the record with the given ID, or the zero Window if there is none. Call Recall
// right before the call is decided.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores IDs and receipts itself.
func (t *Table) Recall(now Instant, call *Call, stored func(CounterID) Window) {
	var id, settlement Window
	var charges [MaxCharges]Window
	if call.ID != (CallID{}) {
		id = stored(call.idRecordID())
	}
	if call.Op == Settle {
		settlement = stored(call.receiptRecordID(recordOfSettlement, 0))
		for i := range min(len(call.Charges), MaxCharges) {
			charges[i] = stored(call.receiptRecordID(recordOfCharge, call.Charges[i].Tag))
		}
	}

	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(t.partitions.of(call.Subject.Lo)) {
		return
	}

	now = t.advance(s, now.clamp())

	lifeLeft := func(w Window) int64 {
		if w.Used <= 0 {
			return 0
		}
		return w.End - now.Wall
	}

	// Unlike findID, find also returns an ID that a Refund has revoked, which must not come back.
	if lifeLeft(id) > 0 && s.ids.find(call.idKey()) == nil {
		s.putID(idRecordOf(now, call.idKey(), id))
	}

	if lifeLeft(settlement) > 0 {
		settled := settledCharge{
			id:   call.Receipt.forSubject(call.Subject),
			lo:   call.Subject.Lo,
			ends: now.Mono + min(lifeLeft(settlement), settledRetention),
		}
		s.mergeReceipts(&snapshot{settled: []settledCharge{settled}})
		return // a settled receipt has no open charges
	}

	for i, w := range charges {
		if lifeLeft(w) <= 0 {
			continue
		}

		c := &call.Charges[i]
		at := s.find(call.Subject, c)
		if at < 0 {
			continue
		}

		open := openCharge{
			id:       call.Receipt,
			until:    now.Mono + refundableFor(ReceiptLife),
			cost:     w.Used,
			position: s.slots.at(at).state,
		}
		list := counterCharges{counterKey: c.counterOf(call.Subject), open: []openCharge{open}}
		s.mergeReceipts(&snapshot{charges: []counterCharges{list}})
	}
}

// idRecordOf decodes the result of idRecord.window.
func idRecordOf(now Instant, key slotKey, w Window) idRecord {
	lowestByte := uint8(w.End)
	lowCosts := uint32(w.Used>>32) % (1 << costBitsInUsed)
	highCosts := uint32(lowestByte >> flagBitsInEnd)
	return idRecord{
		key:     key,
		expires: now.Mono + min(w.End-now.Wall, idRetention),
		costs:   highCosts<<costBitsInUsed | lowCosts,
		receipt: uint32(w.Used),
		flags:   lowestByte % (1 << flagBitsInEnd),
	}
}
