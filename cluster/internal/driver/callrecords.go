package driver

import (
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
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
func (o *Owner) recall(now limiter.Instant, call *limiter.Call) {
	if o.keepsRecordsOf(call) {
		o.table.Recall(now, call, o.journal.(readableJournal).Counted)
	}
}

// storeRecords writes the records of a decided call. It needs the subject's ledger.mu.
func (o *Owner) storeRecords(call *limiter.Call) base.Kept {
	if !o.keepsRecordsOf(call) {
		return nil
	}
	var writes []base.Kept
	now := o.clock.Now()
	for _, r := range o.table.CallRecords(now, call) {
		switch old := storedRecord(o.journal, r.ID); {
		case old.Used == 0 && r.Used == 0:
			continue
		case old.Used == r.Used && old.End > now.Wall:
			r.Window = old // a repeat waits for the first call's write
		}
		writes = append(writes, o.storeRecord(mark{r.ID, r.Window}))
	}
	return bestEffort(all(writes...))
}

func (o *Owner) storeRecord(m mark) base.Kept {
	write := func() base.Kept {
		if m.Used == 0 {
			return o.journal.Lower(m.ID, m.window, 0)
		}
		return o.journal.Keep(m.ID, m.Window, 0)
	}
	return o.changeMark(m.ID, write, func(d *Driver, p int, _ *holding) *confirmation {
		return d.request(ownership.Primary, p, ownership.Durable, &markChange{m, m.Used == 0})
	})
}

// voidCharges deletes the records of a counter's open charges, so that none is refunded after a reset.
func (o *Owner) voidCharges(counter limiter.CounterID) {
	for _, id := range o.journal.In(ring.Partition(counter.Subject.Point())) {
		if id.IsChargeOf(counter) {
			o.storeRecord(mark{ID: id}) // the reset waits for a later write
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
