package ledger

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestRestoreKeepsOneWholeEntryForEachCounter(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}} {
		d := newDesk(t)
		call := d.call(limiter.Peek, 1)
		key := call.Charges[0].ID(call.Subject)
		p := d.partitionOf(key.Subject)
		end := d.now.Wall + int64(time.Minute)
		extra := Value{}.withFields(3, limiter.CounterScope{Policy: 1, Generation: 2}).Extra + "a later field"
		laterKind := Entry{Key{Subject: key.Subject, Algorithm: 0x7f}, Value{End: never, Extra: "a later kind"}}
		entries := []Entry{{key, Value{End: end, Units: 5, Extra: extra}}, {key.Untagged(), Value{End: end, Units: 9}}, laterKind}
		for _, i := range order {
			_, err := d.Restore(d.now, p, entries[i:i+1], true, make([]bool, 1))
			testkit.Must(t, err)
		}
		d.write(nil)
		d.restart()

		got, err := d.Export(d.now, p)
		want := []Entry{{key, Value{End: end, Units: 9, Extra: extra}}, laterKind}
		if err != nil || !slices.Equal(got, want) || d.Counters() != 1 {
			t.Errorf("order %v: %d counters, %+v, %v", order, d.Counters(), got, err)
		}
	}
}

func TestRestoreKeepsASubtractionFromACheckWithoutEstimate(t *testing.T) {
	d := newDesk(t)
	check := listed(d.attempt(0))
	d.do(check, listed(d.adjustment(-50, 1)))
	p := d.partitionOf(check.Subject)
	saved, err := d.Export(d.now, p)
	testkit.Must(t, err)
	d.do(listed(d.settlement(check, 80)))
	d.wantPeriods("0=30")

	_, err = d.Restore(d.now, p, saved, true, make([]bool, len(saved)))
	testkit.Must(t, err)
	d.wantPeriods("0=30")
}

func TestRestoreDoesNotBringBackAVoidedCheck(t *testing.T) {
	d := newDesk(t)
	check := listed(d.attempt(30))
	d.do(listed(d.call(limiter.Take, 5)), check)
	p := d.partitionOf(check.Subject)
	saved := testkit.Value(d.Export(d.now, p))
	testkit.Value(d.NoteBackup(d.now, p))
	d.do(listed(d.void(check)))

	testkit.Value(d.Restore(d.now, p, saved, true, make([]bool, len(saved))))
	d.wantUsed(5)
	d.do(listed(d.attempt(30))) // the caller tries its ID again
	d.wantUsed(35)
}

// backUp returns a backup of the partition of the desk's key.
func (d *desk) backUp() []Entry {
	p := d.keysBook().partition
	saved := testkit.Value(d.Export(d.now, p))
	testkit.Value(d.NoteBackup(d.now, p))
	d.write(nil)
	return saved
}

// restoreBackup restores and stores the result of backUp.
func (d *desk) restoreBackup(saved []Entry) {
	testkit.Value(d.Restore(d.now, d.keysBook().partition, saved, true, make([]bool, len(saved))))
	d.write(nil)
}

// After a backup in January, a customer's billing day moves from the 1st to the 15th. The only check of
// the current period is undone, and an operator restores the backup. An adjustment must still be billed on the 15th.
func TestRestoreKeepsTheBillingDayOfAnEmptyPeriod(t *testing.T) {
	monthly := func(c *limiter.Call, billingDay int) *limiter.Call {
		l := deskQuota
		l.Period = 30 * 24 * time.Hour
		l.Align = limiter.AlignCalendar
		l.Calendar = limiter.Month
		l.Anchor = billingDay
		c = listed(chargingAll(c, &l))
		c.Stamp.Keep = 365 * day
		return c
	}
	for name, movedAfter := range map[string]time.Duration{
		"the day moves in the backup's period": 24 * time.Hour,
		"the day moves in a later period":      32 * 24 * time.Hour,
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			d.do(monthly(d.call(limiter.Take, 10), 1))
			saved := d.backUp()
			d.pass(movedAfter)
			d.do(monthly(d.call(limiter.Take, 20), 15))
			d.pass(50*24*time.Hour - movedAfter) // until February 20
			check := monthly(d.call(limiter.Take, 7), 15)
			d.do(check, d.void(check))

			d.restoreBackup(saved)
			r := d.answer(monthly(d.adjustment(5, 0), 1))[0] // an adjustment knows only the policy's billing day
			end := time.Unix(0, d.now.Wall).Add(r.ResetAfter).UTC().Format(time.DateOnly)
			if end != "2030-03-15" || r.Remaining != 95 {
				t.Errorf("%d units are left until %s, want 95 until 2030-03-15", r.Remaining, end)
			}
		})
	}
}

// A check is admitted in one hour while its owner is out of reach. Its first attempt arrives in the next hour,
// and a backup has it there. The settlement moves it to its own hour. A restore must not bill it in both.
func TestRestoreLeavesADelayedCheckInItsOwnPeriod(t *testing.T) {
	d := newDesk(t)
	delayed, shared := d.delayedCheck()
	d.pass(31 * time.Minute)
	d.do(listed(d.call(limiter.Take, 7)), listed(delayed))
	d.wantPeriods("1=12")
	saved := d.backUp()
	d.do(listed(d.settlement(shared, 2)))
	d.wantPeriods("0=2 1=7")

	d.restoreBackup(saved)
	d.wantPeriods("0=2 1=7")
}

// A settlement moves a delayed check of 5 units while no backup has it. A backup of another cluster has
// 3 more in that hour. They are real usage, and must not be mistaken for the check.
func TestRestoreRaisesAPeriodThatADelayedCheckHasLeft(t *testing.T) {
	d := newDesk(t)
	delayed, shared := d.delayedCheck()
	d.pass(31 * time.Minute)
	d.do(listed(d.call(limiter.Take, 7)), listed(delayed), listed(d.settlement(shared, 2)))
	other := newDesk(t)
	other.now = d.now
	other.do(listed(other.call(limiter.Take, 10)))

	d.restoreBackup(other.backUp())
	d.wantPeriods("0=2 1=10")
}

// A backup of release 0.4 can have entries of kinds that it did not know.
func TestRestoreSkipsWhatRelease04SavesByMistake(t *testing.T) {
	d := newDesk(t)
	for _, kind := range []entryKind{kindOrigin, kindExported, kindVoided} {
		e := Entry{d.partitionKey(0, kind, 9), Value{End: never, Units: 1}}
		testkit.Value(d.Restore(d.now, 0, []Entry{e}, true, make([]bool, 1)))
		if !InBackups(e.Key.Algorithm) || d.Has(0) {
			t.Errorf("kind %#x: a file may have it: %v; restored: %v", uint8(kind), InBackups(e.Key.Algorithm), d.Has(0))
		}
	}
}
