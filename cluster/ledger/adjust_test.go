package ledger

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// adjustment returns an attempt of an adjustment. An id of 0 is none.
func (d *desk) adjustment(units int64, id uint64) *limiter.Call {
	c := d.call(limiter.Adjust, 0)
	c.ID = limiter.CallID{Hi: id}
	c.Stamp.Adjustment = &limiter.Adjustment{Units: []int64{units}}
	return c
}

// answer decides and stores a call.
func (d *desk) answer(call *limiter.Call) []limiter.Result {
	d.t.Helper()
	results := make([]limiter.Result, len(call.Charges))
	_, err := d.Decide(d.now, call, results)
	testkit.Must(d.t, err)
	d.write(nil)
	return results
}

// chargingAll makes a call charge its cost to each of limits.
func chargingAll(call *limiter.Call, limits ...*limiter.Limit) *limiter.Call {
	cost := call.Charges[0].Cost
	call.Charges = nil
	for _, l := range limits {
		call.Charges = append(call.Charges, limiter.Charge{Limit: l, Tag: l.Tag(), Cost: cost})
	}
	call.Stamp.Scope = limiter.CounterScope{Policy: 1}
	return call
}

func TestAdjustmentCountsOnce(t *testing.T) {
	d := newDesk(t)
	retried := d.adjustment(5, 0)
	d.do(retried, retried, d.adjustment(7, 1), d.adjustment(7, 1))
	d.wantUsed(12)

	for id := range uint64(5 * d.options.MaxCalls) {
		check := d.call(limiter.Take, 0)
		check.ID = limiter.CallID{Lo: id + 1}
		d.answer(check)
		d.Sweep(d.now)
	}
	d.pass(24 * time.Hour)
	d.Sweep(d.now)
	d.do(d.adjustment(7, 1))
	d.wantUsed(0)

	d.pass(2 * time.Hour)
	d.do(d.adjustment(7, 1))
	d.wantUsed(7)
}

func TestAdjustmentOfABucketOutlastsAFailedWrite(t *testing.T) {
	d := newDesk(t)
	bucket := &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: 24 * time.Hour, Burst: 100}
	d.begin(chargingAll(d.adjustment(30, 1), bucket))
	d.write(errDeskFull)
	d.write(nil)
	d.pass(time.Hour)
	if r := d.answer(chargingAll(d.adjustment(30, 1), bucket))[0]; r.Remaining != 70 {
		t.Errorf("%d tokens are left, want 70", r.Remaining)
	}
}

func TestAdjustmentOpensAPeriodOnTheBillingDay(t *testing.T) {
	d := newDesk(t)
	monthly := deskQuota
	monthly.Period = 30 * 24 * time.Hour
	monthly.Align = limiter.AlignCalendar
	monthly.Calendar = limiter.Month
	own := monthly
	own.Anchor = 31
	d.answer(chargingAll(d.call(limiter.Take, 1), &own))
	for _, want := range []string{"2030-02-28", "2030-03-31"} {
		d.pass(32 * 24 * time.Hour)
		r := d.answer(chargingAll(d.adjustment(5, 0), &monthly))[0]
		end := time.Unix(0, d.now.Wall).Add(r.ResetAfter).UTC().Format(time.DateOnly)
		if end != want || r.Remaining != 95 {
			t.Errorf("%d units are left until %s, want 95 until %s", r.Remaining, end, want)
		}
	}
}

func TestAdjustmentIDsAreBounded(t *testing.T) {
	d := newDesk(t)
	for id := range uint64(2 * d.options.MaxCalls) {
		d.answer(d.adjustment(1, id+1))
	}
	_, err := d.Decide(d.now, d.adjustment(1, 1000), make([]limiter.Result, 1))
	if !errors.Is(err, limiter.ErrFull) {
		t.Errorf("one more addition: got %v, want ErrFull", err)
	}
	d.do(d.adjustment(1, 1), d.adjustment(-150, 1001))
	d.wantUsed(50)

	d.pass(26 * time.Hour)
	d.Sweep(d.now)
	d.do(d.adjustment(1, 1000))
	d.wantUsed(1)
}
