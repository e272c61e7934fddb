package ledger

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// These orders of events are too rare for a short run of the simulator.

func TestCheckCountsUntilEveryAttemptIsVoided(t *testing.T) {
	for last := range 3 {
		d := newDesk(t)
		attempts := []*limiter.Call{d.attempt(5), d.attempt(5), d.attempt(5)}
		d.do(attempts...)
		d.do(attempts...) // their nodes retry
		d.do(d.void(attempts[(last+1)%3]), d.void(attempts[(last+2)%3]))
		d.wantUsed(5)
		d.do(d.void(attempts[last]))
		d.wantUsed(0)
	}
}

// delayedCheck returns a check without an ID, and the call of the share that has admitted it instead.
func (d *desk) delayedCheck() (delayed, shared *limiter.Call) {
	delayed = d.call(limiter.Take, 5)
	delayed.Receipt = limiter.ReceiptID{Hi: 3, Lo: 4}
	shared = d.shared(d.call(limiter.Take, 5))
	shared.Receipt = delayed.Receipt
	return delayed, shared
}

func TestDelayedCheckLeavesItsReceiptSettled(t *testing.T) {
	d := newDesk(t)
	delayed, shared := d.delayedCheck()
	d.do(d.settlement(shared, 2), delayed, d.void(delayed), shared)
	d.wantUsed(2)
}

func TestDelayedCheckMovesNoUsageToTheNextPeriod(t *testing.T) {
	d := newDesk(t)
	delayed, shared := d.delayedCheck()
	d.pass(31 * time.Minute)
	d.do(d.call(limiter.Take, 7), delayed, d.settlement(shared, 2), d.void(delayed), shared)
	d.wantUsed(7)
}

func TestSettlementOpensSeveralCountersWhileTheTableGrows(t *testing.T) {
	d := newDesk(t)
	second := deskQuota
	second.Name = "second"
	for key := range uint64(30) {
		_, shared := d.delayedCheck()
		call := d.settlement(shared, 2)
		call.Subject.Hi = key
		call.Charges = append(call.Charges, limiter.Charge{Limit: &second, Tag: second.Tag(), Cost: 2})
		call.Stamp.Estimates = []int64{5, 5}
		results := make([]limiter.Result, 2)
		_, err := d.Decide(d.now, call, results)
		testkit.Must(t, err)
		if results[0].Remaining != 98 || results[1].Remaining != 98 {
			t.Fatalf("key %d has %d and %d left, want 98", key, results[0].Remaining, results[1].Remaining)
		}
	}
}

func TestOvertakenCallIsNotRolledBack(t *testing.T) {
	d := newDesk(t)
	first := d.begin(d.call(limiter.Take, 5))
	first.replicas = []ownership.ID{9} // which is removed before the next call
	d.begin(d.call(limiter.Take, 7))
	d.write(nil)
	d.Abandon(d.now, first)
	d.wantUsed(12)
}

func TestDenialOfARepeatWaitsForTheRollback(t *testing.T) {
	d := newDesk(t)
	first := d.begin(d.attempt(60))
	first.replicas = []ownership.ID{9} // which does not answer
	d.write(nil)
	d.Abandon(d.now, first)
	hold := d.call(limiter.Hold, 60)
	hold.Hold = limiter.HoldID{Lo: 1}
	hold.Lapse = time.Second
	d.begin(hold)
	if d.begin(d.attempt(60)) == nil {
		t.Error("the repeat was denied while the disk had its first attempt")
	}
	d.write(nil)
	if d.begin(d.attempt(60)) != nil {
		t.Error("a denial waits although the rollback is stored")
	}
}

func TestRollbackUndoesNoMerge(t *testing.T) {
	d := newDesk(t)
	check := d.call(limiter.Take, 5)
	waiting := d.begin(check)
	stray := &Book{version: d.unorderedVersion()}
	stray.put(check.Charges[0].ID(check.Subject), Value{End: periodEnd(&deskQuota, d.now.Wall), Units: 40})
	d.merge(d.now, d.holding(d.partitionOf(check.Subject)), stray, ownership.Complete)
	d.Abandon(d.now, waiting)
	d.wantUsed(40)
}

func TestResetOfAnEarlierPeriodBlocksNoRefund(t *testing.T) {
	d := newDesk(t)
	d.do(d.call(limiter.Reset, 0))
	check := d.attempt(5)
	key := resetKey(check.Subject, deskQuota.Tag())
	reset := d.stored[key]
	d.pass(31 * time.Minute)

	// The owner has swept the reset, and its successor has not.
	delete(d.stored, key)
	d.restart()
	check = d.attempt(5)
	d.do(check)
	d.stored[key] = reset
	d.restart()
	d.do(d.settlement(check, 2))
	d.wantUsed(2)
}

func TestRollbackLeavesTheNextTicketOfItsSlot(t *testing.T) {
	d := newDesk(t)
	abandoned := d.call(limiter.Reset, 0)
	abandoned.Subject.Hi++
	check := d.call(limiter.Take, 5)
	check.Stamp.Ticket = abandoned.Stamp.Ticket
	check.Stamp.Ticket.Number++
	waiting := d.begin(abandoned)
	d.begin(check)
	d.Abandon(d.now, waiting)
	d.write(nil)
	d.do(check) // its node retries
	d.wantUsed(5)
}

func TestRollbackSparesALaterCallThatHadToStay(t *testing.T) {
	d := newDesk(t)
	d.do(d.call(limiter.Take, 50))
	first := d.call(limiter.Take, 1)
	second := d.call(limiter.Take, 10)
	earlier := d.begin(first)
	later := d.begin(second)

	// The later call times out while the partition is closed for a merge.
	p := d.partitionOf(first.Subject)
	d.options.Alone = false
	d.options.Table.Close(p)
	d.Abandon(d.now, later)
	d.options.Table.Open(p)
	d.options.Alone = true

	d.Abandon(d.now, earlier)
	d.write(nil)
	d.do(d.void(first), d.void(second))
	d.wantUsed(50)
}

func TestFailedSettlementLeavesNoTombstone(t *testing.T) {
	d := newDesk(t)
	delayed, shared := d.delayedCheck()
	d.pass(31 * time.Minute)
	d.do(delayed)
	p := d.partitionOf(delayed.Subject)
	testkit.Value(d.NoteBackup(d.now, p))
	d.write(nil)

	d.options.Table.Close(p) // a handoff begins after the ledger has checked its ownership
	_, err := d.Decide(d.now, d.settlement(shared, 2), make([]limiter.Result, 1))
	if !errors.Is(err, limiter.ErrElsewhere) {
		t.Fatal(err)
	}
	if batch := d.TakeBatch(); len(batch) > 0 {
		t.Errorf("the failed call has changed entries: %v", batch)
	}
}
