package limiter

// A call record encodes a call's ID or receipt as a CounterID and a Window, the form in which the
// ledger stores it. It has the Subject.Lo of its call, and thus the same partition. It never has a
// cell in a table.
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

// The costs, receipt and flags of an idRecord need 66 bits, which do not fit in Window.Used. The
// rest goes into the lowest byte of End, where it changes the time by less than 256 ns. The fields
// are, from the highest bit down:
//
//	Used  a 1, so that Used is never 0; the low 28 bits of the costs; the receipt (32 bits)
//	End   the expiry without its lowest byte; the high 4 bits of the costs; the flags (4 bits)
const (
	costBitsInUsed = 28
	flagBitsInEnd  = 4
)

// window encodes r as the value of a call record.
func (r *idRecord) window(now Instant) Window {
	lowCosts := int64(r.costs % (1 << costBitsInUsed))
	highCosts := int64(r.costs >> costBitsInUsed)
	expires := now.Wall + r.expires - now.Mono
	return Window{
		Used: (1<<costBitsInUsed|lowCosts)<<32 | int64(r.receipt),
		End:  expires&^0xff | highCosts<<flagBitsInEnd | int64(r.flags&^idRepeated),
	}
}

// settlementRecord returns the call record which says that c's receipt was settled at now.
func (c *Call) settlementRecord(now Instant) WindowCount {
	return WindowCount{
		ID:     c.receiptRecordID(recordOfSettlement, 0),
		Window: Window{Used: 1, End: now.Wall + settledRetention},
	}
}

// ReceiptRecords returns what the table knows of the receipt of a call with a durable limit: its open
// charges, or its settlement. A record whose Used is 0 says that a charge is no longer open.
// It is for the node's ledger, which asks about receipts that it has no entry for.
func (t *Table) ReceiptRecords(now Instant, call *Call) (records []WindowCount) {
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(t.partitions.of(call.Subject.Lo)) {
		return nil
	}

	now = t.advance(s, now.clamp())
	if call.Receipt == (ReceiptID{}) || s.receipts == nil {
		return nil
	}

	settled := call.Op == Settle && s.isSettled(call)
	if settled {
		records = append(records, call.settlementRecord(now))
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		if !c.Limit.Durable || !c.Limit.Algorithm.Windowed() {
			continue
		}

		counter := c.counterOf(call.Subject)
		id := call.receiptRecordID(recordOfCharge, c.Tag)
		if at := s.receipts.indexOf(counter, call.Receipt); at >= 0 {
			// A charge cannot be refunded after its window has ended.
			open := &s.receipts.open[counter][at]
			refundableUntil := now.Wall + open.until - now.Mono
			windowEnd := windowStateOf(open.position).end
			w := Window{Used: min(open.cost, maxSpent), End: min(refundableUntil, windowEnd)}
			records = append(records, WindowCount{ID: id, Window: w})
		} else if settled {
			records = append(records, WindowCount{ID: id})
		}
	}
	return records
}
