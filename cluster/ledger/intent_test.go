package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// joined returns a check with an intent that is due in a second.
func (d *desk) joined(cost int64) *limiter.Call {
	c := d.call(limiter.Take, cost)
	c.Stamp.Intent = limiter.Intent{DueAt: d.now.Wall + int64(time.Second), Calls: "the calls"}
	return c
}

func (d *desk) wantDue(n int) []DueIntent {
	d.t.Helper()
	due := d.TakeDueIntents(d.now, 10)
	if len(due) != n {
		d.t.Fatalf("%d intents are due, want %d", len(due), n)
	}
	return due
}

func (d *desk) probeFinds(check *limiter.Call) bool {
	probe := d.void(check)
	probe.Stamp = &limiter.Stamp{Ticket: check.Stamp.Ticket, CheckedAt: check.Stamp.CheckedAt, Probe: true}
	results := make([]limiter.Result, 1)
	_, err := d.Decide(d.now, probe, results)
	testkit.Must(d.t, err)
	d.write(nil)
	return results[0].Allowed
}

func TestIntentIsDueUntilItIsDropped(t *testing.T) {
	d := newDesk(t)
	check := d.joined(5)
	d.do(check)
	d.wantDue(0)
	d.pass(time.Second)
	beforeVoid := d.wantDue(1)[0]
	d.wantDue(0)

	d.do(d.void(check))
	d.DropIntent(d.now, beforeVoid)
	afterVoid := d.wantDue(1)[0]
	if beforeVoid.Voided || !afterVoid.Voided || afterVoid.Intent != check.Stamp.Intent {
		t.Errorf("got %+v, and then %+v", beforeVoid, afterVoid)
	}
	d.DropIntent(d.now, afterVoid)
	d.pass(time.Minute)
	d.wantDue(0)
}

func TestReusedSlotEndsItsIntent(t *testing.T) {
	d := newDesk(t)
	check := d.joined(5)
	next := d.call(limiter.Take, 1)
	next.Stamp.Ticket = limiter.Ticket{Slot: check.Stamp.Ticket.Slot, Number: 2}
	d.do(check, next, d.void(next))
	d.pass(time.Minute)
	d.wantDue(0)
	if !d.probeFinds(check) {
		t.Error("the void of the slot's next call has hidden the check")
	}
}

func TestProbeRefusesALateCheck(t *testing.T) {
	d := newDesk(t)
	check := d.joined(5)
	if d.probeFinds(check) {
		t.Error("the probe has found a check that has not arrived")
	}
	if _, err := d.Decide(d.now, check, make([]limiter.Result, 1)); err == nil {
		t.Error("the check was decided after the probe")
	}
	d.wantUsed(0)
}

func TestProbeTrustsNoBookThatHasDroppedTickets(t *testing.T) {
	d := newDesk(t)
	check := d.call(limiter.Take, 5)
	d.do(check)
	d.pass(time.Second)
	for range 2 * d.options.MaxCalls {
		d.begin(d.call(limiter.Take, 0))
	}
	d.write(nil)
	d.Sweep(d.now)
	if !d.probeFinds(check) {
		t.Error("an acknowledged check would be voided")
	}
}

// The node stalls until its hold has lapsed, other calls have spent the limit, and its intent is completed.
func TestStalledConfirmationIsDeniedBeyondTheLimit(t *testing.T) {
	for others, want := range map[int64]bool{95: true, 96: false} {
		d := newDesk(t)
		confirmation := d.joined(5)
		confirmation.Op = limiter.Confirm
		confirmation.Hold = limiter.HoldID{Hi: 1}
		completion := *confirmation
		completion.Purpose = limiter.ForReconcile
		completion.Hold = limiter.HoldID{}
		completion.Number = limiter.BatchNumber{Sequence: 1}
		d.do(d.call(limiter.Take, others), &completion)

		confirmation.Recheck = true
		results := make([]limiter.Result, 1)
		_, err := d.Decide(d.now, confirmation, results)
		if err != nil || results[0].Allowed != want {
			t.Errorf("after %d other units: %+v, %v", others, results[0], err)
		}
		d.wantUsed(others + 5)
	}
}
