package route

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// stallingOwner calls stall before it decides a confirmation.
type stallingOwner struct {
	Local
	stall func()
}

func (o stallingOwner) Do(call *limiter.Call, results []limiter.Result) (cluster.Kept, error) {
	if call.Op == limiter.Confirm || call.Op == limiter.Occupy {
		o.stall()
	}
	return o.Local.Do(call, results)
}

// A request that outlasts its hold is admitted only if no rival has taken the unit meanwhile.
func TestDoAllStallsBeyondItsHold(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		op        limiter.Op
		id        uint64
		cost      int64 // in the narrow limit, of 1
		rival     bool
		admitted  bool
		broadLeft int64 // of 10
	}{
		{"take", limiter.Take, 0, 1, false, true, 9},
		{"take with a rival", limiter.Take, 0, 1, true, false, 10},
		{"free take with a rival", limiter.Take, 0, 0, true, true, 9},
		{"take with an ID", limiter.Take, 7, 1, false, true, 9},
		{"take with an ID and a rival", limiter.Take, 7, 1, true, false, 10},
		{"acquire", limiter.Acquire, 0, 1, false, true, 9},
		{"acquire with a rival", limiter.Acquire, 0, 1, true, false, 10},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, nil, "a")
				ask := func(op limiter.Op, limit int64, id uint64) Ask {
					call, results := clustertest.Take(limiter.Subject{Lo: uint64(limit)}, clustertest.PerHour(limit))
					call.Op = op
					call.ID.Lo = id
					call.Lease.Lo = 1
					call.TTL = time.Minute
					return Ask{Call: call, Results: results}
				}
				do := func(a Ask) limiter.Result {
					f.share.Apply(f.owner.clock.Now(), a.Call.Subject, f.owner.table)
					testkit.Must(t, f.router.Do(t.Context(), a.Call, a.Results))
					return a.Results[0]
				}
				f.router.local = stallingOwner{f.owner, func() {
					time.Sleep(time.Second)
					if test.rival && !do(ask(limiter.Take, 1, 0)).Allowed {
						t.Error("the hold has not expired")
					}
				}}
				asks := []Ask{ask(test.op, 1, test.id), ask(test.op, 10, test.id)}
				asks[0].Call.Charges[0].Cost = test.cost
				f.router.DoAll(t.Context(), asks, func(int) { t.Error("the failure mode decided") })

				if got := asks[0].Admitted(); got != test.admitted {
					t.Errorf("admitted is %v, want %v", got, test.admitted)
				}
				if got := do(ask(limiter.Peek, 10, 0)).Remaining; got != test.broadLeft {
					t.Errorf("the broad limit has %d left, want %d", got, test.broadLeft)
				}
				if retry := do(ask(limiter.Take, 1, test.id)); retry.Allowed != (test.admitted && test.id != 0) {
					t.Errorf("a retry got %+v", retry)
				}
			})
		})
	}
}
