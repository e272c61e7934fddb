package share

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

func (f *shareFixture) newOwners() *owners {
	return &owners{clock: f.share.clock, table: limiter.NewNodeTable(limiter.TableOptions{})}
}

// do has the owners decide a copy of call with another op.
func (o *owners) do(t *testing.T, call limiter.Call, op limiter.Op) []limiter.Result {
	t.Helper()
	call.Op = op
	results := make([]limiter.Result, len(call.Charges))
	if err := o.table.Do(o.clock.Now(), &call, results); err != nil {
		t.Fatal(err)
	}
	return results
}

func TestDebtSurvivesASplit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		split := f.newOwners()
		unsplit := f.newOwners()
		call, results := clustertest.Take(limiter.Subject{Hi: 1}, clustertest.PerHour(900))
		call.Receipt = limiter.ReceiptID{Lo: 1}
		admitted(t, f.share, call, results, 1)
		unsplit.do(t, *call, limiter.Take)
		call.Op = limiter.Settle
		call.Charged = 1
		call.Charges[0].Cost = 9000
		admitted(t, f.share, call, results, 2) // the second is a repeat
		unsplit.do(t, *call, limiter.Settle)

		time.Sleep(10 * time.Minute)
		f.reconcileWith(t, split, time.Second)
		call.Charges[0].Cost = 1
		got := split.do(t, *call, limiter.Peek)[0].RetryAfter
		want := unsplit.do(t, *call, limiter.Peek)[0].RetryAfter
		if want < 8*time.Hour || (got-want).Abs() > 4*time.Second { // one unit
			t.Errorf("retry after %v, and after %v without the split", got, want)
		}
		f.wantNothingPending(t)
	})
}

func TestSettlementRefundsWhatTheShareAdmitted(t *testing.T) {
	t.Parallel()
	for _, reconciledFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newShareFixture(t, "a", "b", "c")
			o := f.newOwners()
			call, results := clustertest.Take(limiter.Subject{Hi: 1}, daily)
			call.Receipt = limiter.ReceiptID{Lo: 1}
			call.Charges[0].Cost = 20
			admitted(t, f.share, call, results, 1)
			if reconciledFirst {
				f.reconcileWith(t, o, time.Second)
			}
			call.Op = limiter.Settle
			call.Charged = 20
			call.Charges[0].Cost = 3
			admitted(t, f.share, call, results, 2)
			f.reconcileWith(t, o, time.Second)
			o.wantUsed(t, []limiter.Subject{call.Subject}, 3)
		})
	}
}

// The first call times out, and the share admits some calls, that one first.
func TestLateCallIsChargedOnce(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		ownerCharges, reconciledFirst bool
		shareAdmits                   int
	}{
		"never charged":                  {shareAdmits: 20},
		"charged":                        {ownerCharges: true, shareAdmits: 20},
		"charged, and reported late":     {ownerCharges: true, reconciledFirst: true, shareAdmits: 20},
		"charged, although it is denied": {ownerCharges: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newShareFixture(t, "a", "b", "c")
				o := f.newOwners()
				asked := f.share.clock.Now()
				call, results := clustertest.Take(limiter.Subject{Hi: 1}, daily)
				late := []limiter.Result{{}}
				if row.ownerCharges {
					late = o.do(t, *call, limiter.Take)
				}
				for i := range row.shareAdmits {
					if err := f.share.Do(call, results, i == 0); err != nil || !results[0].Allowed {
						t.Fatalf("%v, %+v", err, results)
					}
				}
				if row.reconciledFirst {
					f.reconcileWith(t, o, time.Second)
				}
				f.share.Undo(call, late, asked)
				f.reconcileWith(t, o, time.Second)
				o.wantUsed(t, []limiter.Subject{call.Subject}, int64(row.shareAdmits))
				f.wantNothingPending(t)
			})
		})
	}
}

func TestRefundStaysInItsWindow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		o := f.newOwners()
		asked := f.share.clock.Now()
		call, _ := clustertest.Take(limiter.Subject{Hi: 1}, daily)
		f.share.Undo(call, o.do(t, *call, limiter.Take), asked)
		time.Sleep(daily.Period)
		o.do(t, *call, limiter.Take)
		f.reconcileWith(t, o, time.Second)
		o.wantUsed(t, []limiter.Subject{call.Subject}, 1)
		f.wantNothingPending(t)
	})
}
