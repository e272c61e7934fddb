package fallback

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

const roundTrip = 10 * time.Millisecond

var (
	daily       = limiter.Limit{Name: "d", Algorithm: limiter.FixedWindow, Count: 90, Period: 24 * time.Hour}
	errNoAnswer = errors.New("no answer")
)

// owners is a Sender that decides all calls by one table, a round trip after they are sent.
type owners struct {
	clock *base.Clock
	table *limiter.Table
	// fault returns the error of a call, and whether the table decides it all the same.
	fault         func(*limiter.Call) (decided bool, err error)
	calls, widest int
}

func (o *owners) DoEachBy(_ context.Context, _ time.Time, jobs []limiter.Job) {
	if len(jobs) == 0 {
		return
	}
	o.calls, o.widest = o.calls+len(jobs), max(o.widest, len(jobs))
	time.Sleep(roundTrip)
	for i := range jobs {
		j, decided := &jobs[i], true
		if o.fault != nil {
			decided, j.Err = o.fault(j.Call)
		}
		if decided {
			j.Err = errors.Join(j.Err, o.table.Do(o.clock.Now(), j.Call, j.Results))
		}
	}
}

// reconcile runs Reconcile for that long, and returns the owners.
func (f *shareFixture) reconcile(t *testing.T, d time.Duration, fault func(*limiter.Call) (bool, error)) *owners {
	t.Helper()
	o := &owners{clock: f.share.clock, table: limiter.NewTable(limiter.TableOptions{}), fault: fault}
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	f.share.Reconcile(ctx, o)
	return o
}

// spend charges 2 units of n keys of an owner to the share.
func (f *shareFixture) spend(t *testing.T, owner string, n int, conserve bool) (subjects []limiter.Subject) {
	t.Helper()
	subject := clustertest.SubjectOf(t, f.view, owner)
	for range n {
		subject.Hi++ // the owner follows from Lo
		call, results := clustertest.Take(subject, daily)
		call.Charges[0].Cost, call.Conserve = 2, conserve
		if err := f.share.Spend(call, results, Fraction{1, 3}, nil); err != nil || !results[0].Allowed {
			t.Fatalf("%v, %+v", err, results)
		}
		subjects = append(subjects, subject)
	}
	return subjects
}

func (o *owners) wantUsed(t *testing.T, subjects []limiter.Subject, want int64) {
	t.Helper()
	for i, subject := range subjects {
		call, results := clustertest.Take(subject, daily)
		call.Op = limiter.Peek
		if err := o.table.Do(o.clock.Now(), call, results); err != nil || daily.Count-results[0].Remaining != want {
			t.Fatalf("key %d: %v, %+v; want %d used", i, err, results[0], want)
		}
	}
}

func TestReconcileInBatches(t *testing.T) {
	t.Parallel()
	const trips = 2
	for _, conserve := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newShareFixture(t, "a", "b", "c")
			subjects := f.spend(t, "b", 3*batchKeys, conserve)
			o := f.reconcile(t, time.Duration(3*trips)*roundTrip, nil)
			o.wantUsed(t, subjects, 2)
			if o.widest != batchKeys || o.calls != trips*len(subjects) {
				t.Errorf("%d calls, up to %d at once; want %d and %d", o.calls, o.widest, trips*len(subjects), batchKeys)
			}
			for p := range f.share.Pending {
				t.Errorf("partition %d is still pending", p)
			}
		})
	}
}

// One payment of a batch fails once. The others are charged exactly once.
func TestFailedPayment(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		conserve, decided bool
		err               error
		want              int64
	}{
		"not sent":             {err: base.ErrNotSent, want: 2},
		"no session":           {err: base.ErrNoSession, want: 2},
		"redirected":           {err: &base.ElsewhereError{}, want: 2},
		"answer lost":          {decided: true, err: errNoAnswer, want: 2},
		"call lost":            {err: errNoAnswer, want: 0},
		"conserved, call lost": {conserve: true, err: errNoAnswer, want: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newShareFixture(t, "a", "b", "c")
				subjects, failed := f.spend(t, "b", 10, row.conserve), false
				o := f.reconcile(t, time.Second, func(call *limiter.Call) (bool, error) {
					if failed || call.Op != limiter.Confirm || call.Subject != subjects[0] {
						return true, nil
					}
					failed = true
					return row.decided, row.err
				})
				o.wantUsed(t, subjects[:1], row.want)
				o.wantUsed(t, subjects[1:], 2)
			})
		})
	}
}

func TestUnreachableOwnerDelaysNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		waiting, reachable := f.spend(t, "b", 8*batchKeys, false), f.spend(t, "c", 2*batchKeys, false)
		o := f.reconcile(t, 2*passInterval, func(call *limiter.Call) (bool, error) {
			if f.view.OwnerID(call.Subject) == "b" {
				return false, base.ErrNoSession
			}
			return true, nil
		})
		o.wantUsed(t, reachable, 2)
		if tried := o.calls - 2*len(reachable); tried > 2*batchKeys {
			t.Errorf("%d calls went to the unreachable owner, want at most a batch for each pause", tried)
		}
		f.reconcile(t, time.Second, nil).wantUsed(t, waiting, 2)
	})
}
