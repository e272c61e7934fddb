package limiter

import "time"

// A call record encodes a call's ID or receipt as a CounterID and a Window, so that the
// code that stores and replicates durable counters can handle it too. It has the Subject.Lo
// of its call, and thus the same partition. It never has a slot in a table.
//
// These values take the place of the algorithm. They are stored and must not change.
const (
	// recordOfID is an idRecord.
	recordOfID Algorithm = 0x40 + iota
	// recordOfCharge is an open charge. It has its counter's Tag, and the cost in Used.
	recordOfCharge
	// recordOfSettlement marks a receipt as settled. Its Used is 1.
	recordOfSettlement
)

// IsCallRecord reports whether id identifies a record from [Table.CallRecords] rather than
// a counter.
func (id CounterID) IsCallRecord() bool {
	return id.Algorithm >= recordOfID && id.Algorithm <= recordOfSettlement
}

// IsChargeOf reports whether id is the call record of an unsettled charge to counter.
// Resetting the counter invalidates such a record.
func (id CounterID) IsChargeOf(counter CounterID) bool {
	return id.Algorithm == recordOfCharge && id.Subject.Lo == counter.Subject.Lo && id.Tag == counter.Tag
}

// idRecordID returns the key of the call record for c's ID.
func (c *Call) idRecordID() CounterID {
	return CounterID{Subject: Subject{Hi: c.idKey().hi, Lo: c.Subject.Lo}, Algorithm: recordOfID}
}

// receiptRecordID returns the key of a call record for c's receipt.
func (c *Call) receiptRecordID(kind Algorithm, tag uint64) CounterID {
	hi := mix64(mix64(c.Receipt.Hi^c.Subject.Hi) ^ c.Receipt.Lo)
	return CounterID{Subject: Subject{Hi: hi, Lo: c.Subject.Lo}, Tag: tag, Algorithm: kind}
}

// IDRecord returns the call record for the ID of c, if c is admitted at now.
func (c *Call) IDRecord(now Instant) WindowCount {
	r := newIDRecord(now, c)
	return WindowCount{ID: c.idRecordID(), Window: r.window(now)}
}

// ReceiptSubject returns the subject of the call records for c's receipt.
func (c *Call) ReceiptSubject() Subject { return c.receiptRecordID(recordOfSettlement, 0).Subject }

// An ID needs 66 bits. So the lowest byte of its record's End, which is in ns, has its flags and
// the top bits of its costs. Used has a leading 1, the other bits of the costs, and the receipt.
const costBitsInUsed = 28

// window encodes r as the value of a call record.
func (r *idRecord) window(now Instant) Window {
	lowCosts := int64(r.costs % (1 << costBitsInUsed))
	highCosts := int64(r.costs >> costBitsInUsed)
	return Window{
		Used: (1<<costBitsInUsed|lowCosts)<<32 | int64(r.receipt),
		End:  (now.Wall+r.expires-now.Mono)&^0xff | highCosts<<4 | int64(r.flags&^idRepeated),
	}
}

// idRecordOf decodes the result of idRecord.window.
func idRecordOf(now Instant, key slotKey, w Window) idRecord {
	return idRecord{
		key: key, expires: now.Mono + min(w.End-now.Wall, idRetention), receipt: uint32(w.Used), flags: uint8(w.End) & 0xf,
		costs: uint32(uint8(w.End)>>4)<<costBitsInUsed | uint32(w.Used>>32)%(1<<costBitsInUsed),
	}
}

// CallRecords returns the records that must survive a crash after a call with a durable
// limit has been decided: its ID, and the open charges or settlement of its receipt. The
// caller stores each record until its End, and deletes one whose Used is 0. New IDs get no
// record while the table's ID store is full.
func (t *Table) CallRecords(now Instant, call *Call) (records []WindowCount) {
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(t.partitions.of(call.Subject.Lo)) {
		return nil
	}
	now = t.advance(s, now.clamp())
	add := func(id CounterID, used, end int64) {
		records = append(records, WindowCount{ID: id, Window: Window{Used: used, End: end}})
	}
	switch known := s.findID(now, call); {
	case known == nil && call.Op == Refund && call.ID != (CallID{}):
		add(call.idRecordID(), 0, 0)
	case known != nil && s.hasRoomForIDs():
		records = append(records, WindowCount{ID: call.idRecordID(), Window: known.window(now)})
	}
	if call.Receipt == (ReceiptID{}) || s.receipts == nil {
		return records
	}
	settled := call.Op == Settle && s.isSettled(call)
	if settled {
		add(call.receiptRecordID(recordOfSettlement, 0), 1, now.Wall+settledRetention)
	}
	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.Limit.Durable || !c.Limit.Algorithm.Windowed() {
			continue
		}
		counter := c.counterOf(call.Subject)
		id := call.receiptRecordID(recordOfCharge, c.Tag)
		if at := s.receipts.indexOf(counter, call.Receipt); at >= 0 {
			o := &s.receipts.open[counter][at]
			add(id, min(o.cost, maxSpent), min(now.Wall+o.until-now.Mono, o.position.b))
		} else if settled {
			add(id, 0, 0)
		}
	}
	return records
}

// PreviewRecords returns the records that [Table.CallRecords] will add once call is charged, or
// its hold is confirmed. needs is the result of [Table.Preview]. A caller that stores them
// with the reservations must hide them from [Table.Recall] until then.
func (t *Table) PreviewRecords(now Instant, call *Call, needs []Reservation) (records []WindowCount) {
	if call.Op == Settle {
		return []WindowCount{{ID: call.receiptRecordID(recordOfSettlement, 0), Window: Window{Used: 1, End: now.Wall + settledRetention}}}
	}
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if call.ID != (CallID{}) && s.hasRoomForIDs() {
		id := newIDRecord(now, call)
		records = append(records, WindowCount{ID: call.idRecordID(), Window: id.window(now)})
	}
	if call.Receipt == (ReceiptID{}) {
		return records
	}
	for _, need := range needs {
		id := call.receiptRecordID(recordOfCharge, call.Charges[need.Charge].Tag)
		end := need.Window.End
		end = min(end, now.Wall+refundableFor(time.Duration(end-now.Wall)))
		records = append(records, WindowCount{ID: id, Window: Window{Used: need.Units, End: end}})
	}
	return records
}

// hasRoomForIDs reports whether the shard and the table are below their bounds on IDs.
func (s *shard) hasRoomForIDs() bool {
	return (s.ids == nil || len(s.ids.records) < maxShardIDs) && s.budget.ids.used.Load() < s.budget.ids.limit
}

// Recall puts the call records that call needs back into a table that may have lost them. stored
// returns a record, or the zero Window. Call it right before the call is decided.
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
	rest := func(w Window) int64 {
		if w.Used <= 0 {
			return 0
		}
		return w.End - now.Wall
	}
	if rest(id) > 0 && s.ids.find(call.idKey()) == nil { // an ID that is present but expired was refunded
		s.putID(idRecordOf(now, call.idKey(), id))
	}
	if rest(settlement) > 0 {
		ends := now.Mono + min(rest(settlement), settledRetention)
		s.mergeReceipts(&snapshot{settled: []settledCharge{{call.Receipt.forSubject(call.Subject), call.Subject.Lo, ends, false}}})
		return
	}
	for i, w := range charges {
		if rest(w) <= 0 {
			continue
		}
		c := &call.Charges[i]
		if at := s.find(call.Subject, c); at >= 0 {
			open := openCharge{id: call.Receipt, until: now.Mono + refundableFor(ReceiptLife), cost: w.Used, position: s.slots.at(at).state}
			s.mergeReceipts(&snapshot{charges: []counterCharges{{c.counterOf(call.Subject), []openCharge{open}}}})
		}
	}
}
