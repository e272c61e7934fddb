package driver

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// The IDs and receipts of durable limits are stored as call records; see limiter.Table.CallRecords.
// They travel as marks, so they reach the same disks as the counts. No table holds them in
// that form: the journal's value is the only one.

// readableJournal is a Journal that can keep call records. See journal.Counters.
type readableJournal interface {
	Counted(id limiter.CounterID) limiter.Window
}

// storedRecord returns a call record, or the zero Window.
func storedRecord(j Journal, id limiter.CounterID) limiter.Window {
	if j, ok := j.(readableJournal); ok {
		return j.Counted(id)
	}
	return limiter.Window{}
}

func (o *Owner) keepsRecordsOf(call *limiter.Call) bool {
	if call.ID == (limiter.CallID{}) && call.Receipt == (limiter.ReceiptID{}) {
		return false
	}
	_, readable := o.journal.(readableJournal)
	return readable
}

// recall gives the table what only the journal remembers of call, as after a crash.
func (m markWriter) recall(now limiter.Instant, call *limiter.Call) {
	if o := m.owner; o.keepsRecordsOf(call) {
		o.table.Recall(now, call, func(id limiter.CounterID) limiter.Window {
			if m.ledger.isTentative(id) {
				return limiter.Window{}
			}
			return storedRecord(o.journal, id)
		})
	}
}

// storeRecords writes the records of a decided call. Those that were tentative are on disk already.
func (m markWriter) storeRecords(call *limiter.Call) base.Kept {
	o := m.owner
	if !o.keepsRecordsOf(call) {
		return nil
	}
	var writes []base.Kept
	now := o.clock.Now()
	for _, r := range o.table.CallRecords(now, call) {
		delete(m.ledger.tentative, r.ID)
		switch old := storedRecord(o.journal, r.ID); {
		case r.Used == 0 && old.Used == 0:
		case r.Used == 0 && call.Op == limiter.Settle:
			m.lower(r.ID, r.Window, 0) // no wait: the settlement's record overrides that of the charge
		case r.Used == 0:
			writes = append(writes, m.lower(r.ID, r.Window, 0))
		case r.Used == old.Used && old.End > now.Wall:
			writes = m.raise(writes, r.ID, old, 0) // a repeat waits for the first call's write
		default:
			writes = m.raise(writes, r.ID, r.Window, 0)
		}
	}
	return bestEffort(joinWrites(writes...))
}

// voidCharges deletes the records of a counter's open charges, so that none is refunded after a reset.
func (m markWriter) voidCharges(counter limiter.CounterID) {
	for _, id := range m.owner.journal.In(m.partition) {
		if id.IsChargeOf(counter) {
			m.lower(id, limiter.Window{}, 0) // the reset waits for a later write
		}
	}
}

// bestEffort waits for a write whose failure cannot undo the call.
func bestEffort(write base.Kept) base.Kept {
	if write == nil {
		return nil
	}
	return func(within time.Duration) error {
		_ = write(within)
		return nil
	}
}
