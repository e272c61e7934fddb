package share

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

const roundTrip = 10 * time.Millisecond

var (
	daily       = limiter.Limit{Name: "d", Algorithm: limiter.FixedWindow, Count: 90, Period: 24 * time.Hour}
	errNoAnswer = errors.New("no answer")
)

// owners is a Sender that decides all calls by one table, a round trip after they are sent.
type owners struct {
	clock Clock
	table *limiter.Table
	// fault returns the error of a call, and whether the table decides it all the same.
	fault         func(*limiter.Call) (decided bool, err error)
	calls, widest int
}

func (o *owners) DoEachBy(_ context.Context, _ time.Time, jobs []limiter.Job) {
	if len(jobs) == 0 {
		return
	}
	o.calls += len(jobs)
	o.widest = max(o.widest, len(jobs))
	time.Sleep(roundTrip)
	for i := range jobs {
		j := &jobs[i]
		decided := true
		if o.fault != nil {
			decided, j.Err = o.fault(j.Call)
		}
		if decided {
			j.Err = errors.Join(j.Err, o.table.Do(o.clock.Now(), j.Call, j.Results))
		}
	}
}

// reconcile runs the reconciler for d against new owners, and returns them.
func (f *shareFixture) reconcile(t *testing.T, d time.Duration, fault func(*limiter.Call) (bool, error)) *owners {
	t.Helper()
	o := &owners{clock: f.share.clock, table: limiter.NewNodeTable(limiter.TableOptions{}), fault: fault}
	f.reconcileWith(t, o, d)
	return o
}

func (f *shareFixture) reconcileWith(t *testing.T, o *owners, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	Deliver(ctx, o, f.share)
}

// spend charges 2 units of n keys of an owner to the share.
func (f *shareFixture) spend(t *testing.T, owner string, n int, conserve bool) (subjects []limiter.Subject) {
	t.Helper()
	subject := clustertest.SubjectOf(t, f.view, owner)
	for range n {
		subject.Hi++ // the owner follows from Lo
		call, results := clustertest.Take(subject, daily)
		call.Charges[0].Cost = 2
		call.Conserve = conserve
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
			subjects := f.spend(t, "b", 3*BatchSize, conserve)
			o := f.reconcile(t, time.Duration(3*trips)*roundTrip, nil)
			o.wantUsed(t, subjects, 2)
			if o.widest != BatchSize || o.calls != trips*len(subjects) {
				t.Errorf("%d calls, up to %d at once; want %d and %d", o.calls, o.widest, trips*len(subjects), BatchSize)
			}
			f.wantNothingPending(t)
		})
	}
}

// mergingCore is a Core whose counters are unmerged while the value is true.
type mergingCore bool

func (*mergingCore) Fraction(int) (Fraction, bool) { return Fraction{}, false }
func (c *mergingCore) Unmerged(int) bool           { return bool(*c) }

// A merge keeps only the higher count, so available usage must arrive after it, however
// the router finds the owner.
func TestUsageWaitsForTheMerge(t *testing.T) {
	t.Parallel()
	for _, resent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newShareFixture(t, "a", "b", "c")
			unmerged := new(mergingCore)
			f.share.Follow(unmerged)
			available := f.spend(t, "b", 3, false)
			conserved := f.spend(t, "c", 3, true)
			if resent {
				f.reconcile(t, time.Second, func(c *limiter.Call) (bool, error) {
					if c.Op == limiter.Peek {
						return true, nil
					}
					return false, errNoAnswer
				})
			}
			*unmerged = true
			o := f.reconcile(t, time.Second, nil)
			o.wantUsed(t, available, 0)
			o.wantUsed(t, conserved, 2)

			*unmerged = false
			f.reconcileWith(t, o, time.Second)
			o.wantUsed(t, available, 2)
			f.wantNothingPending(t)
		})
	}
}

func (f *shareFixture) wantNothingPending(t *testing.T) {
	t.Helper()
	for p := range f.share.Pending {
		t.Errorf("partition %d is still pending", p)
	}
	if f.share.PendingConserved() {
		t.Error("conserved usage is still pending")
	}
}

// One call of a batch fails for a minute, while its partition gets more usage. Everything
// is charged exactly once.
func TestFailedPayment(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		decided bool
		err     error
	}{
		"not sent":    {err: cluster.ErrNotSent},
		"no session":  {err: cluster.ErrNoSession},
		"redirected":  {err: &cluster.ElsewhereError{}},
		"call lost":   {err: errNoAnswer},
		"answer lost": {decided: true, err: errNoAnswer},
		"unconfirmed": {decided: true, err: cluster.ErrNotKept},
	} {
		for _, conserve := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, conserve=%t", name, conserve), func(t *testing.T) {
				if name != "not sent" && name != "answer lost" {
					testkit.FullOnly(t)
				}
				synctest.Test(t, func(t *testing.T) {
					f := newShareFixture(t, "a", "b", "c")
					subjects := f.spend(t, "b", 3*SequenceCalls, conserve)
					o := f.reconcile(t, time.Second, func(call *limiter.Call) (bool, error) {
						if call.Op != limiter.Confirm || call.Subject != subjects[0] {
							return true, nil
						}
						return row.decided, row.err
					})
					o.wantUsed(t, subjects[1:], 2)
					if got := f.share.PendingConserved(); got != conserve {
						t.Errorf("PendingConserved is %t while a call is unanswered", got)
					}
					f.spend(t, "b", len(subjects), conserve)
					f.reconcileWith(t, o, time.Minute)
					o.fault = nil
					f.reconcileWith(t, o, time.Second)
					o.wantUsed(t, subjects, 4)
					f.wantNothingPending(t)
				})
			})
		}
	}
}

// lostConfirms is a fault that loses every call except peeks.
func lostConfirms(call *limiter.Call) (bool, error) {
	if call.Op == limiter.Peek {
		return true, nil
	}
	return false, errNoAnswer
}

// A resend leaves out the limits whose usage has expired, and charges the others.
func TestResendSkipsExpiredUsage(t *testing.T) {
	t.Parallel()
	forRates(t, func(t *testing.T, f *shareFixture, a limiter.Algorithm) {
		for i, row := range []struct {
			split time.Duration
			want  int64
		}{{2 * time.Second, 4}, {time.Minute - SendTimeout/2, 5}, {time.Minute + time.Second, 5}} {
			time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
			call, results := clustertest.Take(limiter.Subject{Hi: uint64(i)}, perMinute(a, 5), daily)
			admitted(t, f.share, call, results, 1)
			o := f.reconcile(t, row.split, lostConfirms)
			o.fault = nil
			f.reconcileWith(t, o, 2*time.Second)
			call.Op = limiter.Peek
			if err := o.table.Do(o.clock.Now(), call, results); err != nil || results[0].Remaining != row.want || results[1].Remaining != daily.Count-1 {
				t.Errorf("after %v: %v, %+v; want %d left of the minute and 1 used of the day", row.split, err, results, row.want)
			}
			f.wantNothingPending(t)
		}
	})
}

func TestResendBound(t *testing.T) {
	t.Parallel()
	yearly := limiter.Limit{Name: "y", Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: 90, Period: 365 * 24 * time.Hour}
	for name, row := range map[string]struct {
		conserve, decided bool
		split             time.Duration
		want              int64
	}{
		"call lost":                   {split: resendFor - time.Minute, want: 1},
		"answer lost":                 {decided: true, split: resendFor - time.Minute, want: 1},
		"beyond the bound":            {split: resendFor, want: 0},
		"conserved, beyond the bound": {conserve: true, split: 2 * resendFor, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newShareFixture(t, "a", "b", "c")
				call, results := clustertest.Take(limiter.Subject{Hi: 1}, yearly)
				call.Conserve = row.conserve
				if err := f.share.Spend(call, results, Fraction{1, 3}, nil); err != nil {
					t.Fatal(err)
				}
				o := f.reconcile(t, time.Second, func(call *limiter.Call) (bool, error) {
					decided, err := lostConfirms(call)
					return decided || row.decided, err
				})
				time.Sleep(row.split)
				o.table.Sweep(o.clock.Now(), 1<<30)
				o.fault = nil
				f.reconcileWith(t, o, time.Second)
				call.Op = limiter.Peek
				if err := o.table.Do(o.clock.Now(), call, results); err != nil || yearly.Count-results[0].Remaining != row.want {
					t.Errorf("%v, %+v; want %d used", err, results[0], row.want)
				}
				f.wantNothingPending(t)
			})
		})
	}
}

func TestSlotIsResentUntilItExpires(t *testing.T) {
	t.Parallel()
	for split, want := range map[time.Duration]int64{time.Second: 29, time.Minute: 30} {
		synctest.Test(t, func(t *testing.T) {
			f := newShareFixture(t, "a", "b", "c")
			call, results := clustertest.Take(limiter.Subject{Hi: 1}, perMinute(limiter.Concurrency, 30))
			call.Op = limiter.Acquire
			call.Lease = limiter.LeaseID{Lo: 1}
			call.TTL = time.Minute
			if err := f.share.Spend(call, results, Fraction{1, 3}, nil); err != nil {
				t.Fatal(err)
			}
			o := f.reconcile(t, split, lostConfirms)
			o.fault = nil
			f.reconcileWith(t, o, time.Second)
			call.Op = limiter.Peek
			if err := o.table.Do(o.clock.Now(), call, results); err != nil || results[0].Remaining != want {
				t.Errorf("after %v: %v, %+v; want %d free slots", split, err, results[0], want)
			}
			f.wantNothingPending(t)
		})
	}
}

func TestUnreachableOwnerDelaysNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		waiting := f.spend(t, "b", 8*BatchSize, false)
		reachable := f.spend(t, "c", 2*BatchSize, false)
		o := f.reconcile(t, 2*DeliveryInterval, func(call *limiter.Call) (bool, error) {
			if f.view.OwnerID(call.Subject) == "b" {
				return false, cluster.ErrNoSession
			}
			return true, nil
		})
		o.wantUsed(t, reachable, 2)
		if tried := o.calls - 2*len(reachable); tried > 2*BatchSize {
			t.Errorf("%d calls went to the unreachable owner, want at most a batch for each pause", tried)
		}
		f.reconcile(t, time.Second, nil).wantUsed(t, waiting, 2)
	})
}
