package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const testLapse = 100 * time.Millisecond

func tentative(op limiter.Op, l *limiter.Limit, number uint64, cost int64) *limiter.Call {
	call := callOf(op, testSubject, l, cost)
	call.Tentative = true
	call.TentativeID = limiter.TentativeID{Lo: number}
	call.Lapse = testLapse
	return call
}

func hundredPerSecond() (limits []*limiter.Limit) {
	for _, a := range []limiter.Algorithm{limiter.TokenBucket, limiter.LeakyBucket, limiter.FixedWindow, limiter.SlidingWindow, limiter.SlidingLog} {
		limits = append(limits, &limiter.Limit{Algorithm: a, Count: 100, Period: time.Second, Burst: burstOf(a, 99)})
	}
	return limits
}

// Between the charges and their refunds a window ends, buckets drain, and another call is charged.
func TestTakingBackLeavesTheUnitsOfOtherCalls(t *testing.T) {
	t.Parallel()
	before := epoch - epoch%int64(time.Second) - int64(20*time.Millisecond)
	after := before + int64(40*time.Millisecond)
	for _, l := range hundredPerSecond() {
		for _, receipts := range []uint64{0, 1} {
			table := newTable()
			reference := newTable()
			both := func(op limiter.Op, at int64) {
				for number := range uint64(2) {
					call := tentative(op, l, number+1, 5)
					call.Receipt.Lo = receipts * (number + 1)
					if !do(t, table, at, call).Allowed {
						t.Fatalf("%v: operation %d was refused", l.Algorithm, op)
					}
				}
			}
			both(limiter.Take, before)
			do(t, table, after, callOf(limiter.Take, testSubject, l, 30))
			do(t, reference, after, callOf(limiter.Take, testSubject, l, 30))
			both(limiter.Refund, after)
			both(limiter.Refund, after) // a repeat changes nothing

			peek := callOf(limiter.Peek, testSubject, l, 1)
			if got, want := do(t, table, after, peek), do(t, reference, after, peek); got != want || table.Len() != reference.Len() {
				t.Errorf("%v: %+v with %d entries, want %+v with %d", l.Algorithm, got, table.Len(), want, reference.Len())
			}
		}
	}
}

func TestTakingBackAfterAResetRefundsNothing(t *testing.T) {
	t.Parallel()
	for _, l := range hundredPerSecond() {
		table := newTable()
		do(t, table, epoch, tentative(limiter.Take, l, 1, 5))
		do(t, table, epoch, callOf(limiter.Reset, testSubject, l, 1))
		take(t, table, l, 0, 30)
		if r := do(t, table, epoch, tentative(limiter.Refund, l, 1, 5)); r.Remaining != 70 {
			t.Errorf("%v: %d remain, want 70", l.Algorithm, r.Remaining)
		}
	}
}

func TestTentativeChargesStopShortOfTheLimit(t *testing.T) {
	t.Parallel()
	for _, l := range hundredPerSecond() {
		table := newTable()
		for number := range uint64(100) {
			call := tentative(limiter.Take, l, number+1, 1)
			call.Charges[0].Cooldown = time.Minute
			do(t, table, epoch, call)
		}
		if r := take(t, table, l, 0, 12); !r.Allowed || r.Remaining != 0 {
			t.Errorf("%v: the last eighth: %+v", l.Algorithm, r)
		}
	}
}

func TestDenialWaitsOnlyForTentativeUnitsThatItNeeds(t *testing.T) {
	t.Parallel()
	for _, l := range hundredPerSecond() {
		table := newTable()
		do(t, table, epoch, tentative(limiter.Take, l, 1, 5))
		take(t, table, l, 0, 30)
		for _, row := range []struct {
			cost     int64
			cooldown time.Duration
			wait     bool
		}{{71, 0, false}, {70, 0, true}, {70, time.Minute, true}} {
			call := callOf(limiter.Take, testSubject, l, row.cost)
			call.Charges[0].Cooldown = row.cooldown
			r := do(t, table, epoch, call)
			if wait := table.MayYetFit(limiter.At(epoch), call, []limiter.Result{r}); r.Allowed || r.Cooling || wait != row.wait {
				t.Errorf("%v, %+v: waits %v after %+v", l.Algorithm, row, wait, r)
			}
		}
		if do(t, table, epoch, tentative(limiter.Take, l, 2, 1)).Allowed {
			t.Errorf("%v: a new tentative charge prolongs the wait", l.Algorithm)
		}
	}
}
