package share

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

var sixNodes = []string{"a", "b", "c", "d", "e", "f"}

// perMinute returns a limit that admits count units a minute, all at once.
func perMinute(a limiter.Algorithm, count int64) limiter.Limit {
	l := limiter.Limit{Name: "l", Algorithm: a, Count: count, Period: time.Minute}
	if a == limiter.LeakyBucket {
		l.Burst = count - 1
	}
	return l
}

// expect makes one call at a cost, and checks whether it passes and what its first limit has left.
func (f *shareFixture) expect(t *testing.T, call *limiter.Call, op limiter.Op, cost int64, pass bool, left int64) limiter.Result {
	t.Helper()
	call.Op = op
	for i := range call.Charges {
		call.Charges[i].Cost = cost
	}
	results := make([]limiter.Result, len(call.Charges))
	if got := admitted(t, f.share, call, results, 1) == 1; got != pass || results[0].Remaining != left {
		t.Fatalf("op %d at cost %d: %+v, want passed=%t and %d left", op, cost, results, pass, left)
	}
	return results[0]
}

func forRates(t *testing.T, test func(*testing.T, *shareFixture, limiter.Algorithm)) {
	t.Helper()
	for _, a := range limiter.Algorithms() {
		if a != limiter.Concurrency {
			t.Run(a.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, newShareFixture(t, sixNodes...), a) })
			})
		}
	}
}

func TestFirstCallPassesAtAnyCost(t *testing.T) {
	t.Parallel()
	forRates(t, func(t *testing.T, f *shareFixture, a limiter.Algorithm) {
		for i, row := range []struct{ count, share, cost int64 }{{1, 1, 1}, {12, 2, 3}, {12, 2, 12}, {60, 10, 11}, {60, 10, 60}} {
			call, _ := clustertest.Take(limiter.Subject{Hi: 1, Lo: uint64(i)}, perMinute(a, row.count))
			if r := f.expect(t, call, limiter.Take, row.count+1, false, row.share); r.RetryAfter != limiter.Never {
				t.Errorf("more than the limit: retry after %v", r.RetryAfter)
			}
			f.expect(t, call, limiter.Peek, row.cost, true, row.share)
			f.expect(t, call, limiter.Take, 0, true, row.share)
			if r := f.expect(t, call, limiter.Take, row.cost, true, 0); r.Limit != row.count {
				t.Errorf("the limit reads %d, want %d", r.Limit, row.count)
			}
			for _, cost := range []int64{1, row.cost, row.count} {
				if r := f.expect(t, call, limiter.Take, cost, false, 0); r.RetryAfter <= 0 || r.RetryAfter > time.Minute {
					t.Errorf("second call: retry after %v", r.RetryAfter)
				}
			}
			if pending := f.share.take(call.Subject); len(pending) != 1 || pending[0].Charges[0].Cost != row.cost {
				t.Errorf("pending usage is %+v, want %d units", pending, row.cost)
			}
			f.expect(t, call, limiter.Reset, 1, true, row.share)
		}
	})
}

func TestFirstCallNeedsAnUnusedShare(t *testing.T) {
	t.Parallel()
	forRates(t, func(t *testing.T, f *shareFixture, a limiter.Algorithm) {
		call, _ := clustertest.Take(limiter.Subject{Hi: 1}, perMinute(a, 60))
		call.Charges[0].Cooldown = time.Hour
		f.expect(t, call, limiter.Take, 1, true, 9)
		f.expect(t, call, limiter.Take, 30, false, 9) // and starts no cool-down
		f.expect(t, call, limiter.Take, 9, true, 0)
	})
}

func TestOneFirstCallPerPeriod(t *testing.T) {
	t.Parallel()
	forRates(t, func(t *testing.T, _ *shareFixture, a limiter.Algorithm) {
		f := newShareFixture(t, strings.Fields("a b c d e f g h i j k l")...)
		call, results := clustertest.Take(limiter.Subject{Hi: 1}, perMinute(a, 11))
		var passed []int
		for second := range 240 {
			if admitted(t, f.share, call, results, 2) > 0 {
				passed = append(passed, second)
			}
			time.Sleep(time.Second)
		}
		want := "[0 60 120 180]"
		if a == limiter.SlidingWindow { // a call weighs on the next window too
			want = "[0 120]"
		}
		if fmt.Sprint(passed) != want {
			t.Errorf("calls passed at seconds %v, want %s", passed, want)
		}
	})
}

func TestSmallLimitsAreNotDivided(t *testing.T) {
	t.Parallel()
	forRates(t, func(t *testing.T, f *shareFixture, a limiter.Algorithm) {
		for count, want := range map[int64]int{4: 4, 10: 10, 11: 1} {
			call, results := clustertest.Take(limiter.Subject{Hi: 1, Lo: uint64(count)}, perMinute(a, count))
			got := admitted(t, f.share, call, results, 20)
			if a == limiter.LeakyBucket && count == 11 {
				got-- // each share has one more unit in service
			}
			if got != want {
				t.Errorf("admitted %d of %d, want %d", got, count, want)
			}
		}
	})
}

// A burst of 2 is not divided among 6 nodes, but the rate is.
func TestBucketWithSmallBurstKeepsItsShareOfTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, sixNodes...)
		limit := perMinute(limiter.TokenBucket, 60)
		limit.Burst = 2
		call, results := clustertest.Take(limiter.Subject{Hi: 1}, limit)
		passed := 0
		for range 60 {
			passed += admitted(t, f.share, call, results, 3)
			time.Sleep(time.Second)
		}
		if passed != 11 {
			t.Errorf("%d calls passed in a minute, want the burst and 9 more", passed)
		}
	})
}

func TestFirstCallIsHeldAndSettled(t *testing.T) {
	t.Parallel()
	forRates(t, func(t *testing.T, f *shareFixture, a limiter.Algorithm) {
		call, _ := clustertest.Take(limiter.Subject{Hi: 1}, perMinute(a, 60))
		call.Hold = limiter.HoldID{Lo: 1}
		call.Lapse = time.Second
		call.Receipt = limiter.ReceiptID{Lo: 1}
		other := *call
		other.Hold.Lo = 2
		f.expect(t, call, limiter.Hold, 30, true, 0)
		f.expect(t, &other, limiter.Hold, 30, false, 0)
		f.expect(t, call, limiter.Cancel, 30, true, 10)
		f.expect(t, &other, limiter.Hold, 30, true, 0)
		f.expect(t, &other, limiter.Confirm, 30, true, 0)
		call.Hold = limiter.HoldID{}
		call.Charged = 30
		f.expect(t, call, limiter.Settle, 4, true, 6)
		if pending := f.share.take(call.Subject); len(pending) != 2 || pending[0].Charges[0].Cost != 4 || pending[1].Charges[0].Cost != pending[1].Charged {
			t.Errorf("pending usage is %+v, want 4 units, and a settlement that changes nothing", pending)
		}
	})
}

func TestFirstSlot(t *testing.T) {
	t.Parallel()
	f := newShareFixture(t, sixNodes...)
	call, _ := clustertest.Take(limiter.Subject{Hi: 1}, perMinute(limiter.Concurrency, 5))
	call.Lease = limiter.LeaseID{Lo: 1}
	call.TTL = time.Minute
	other := *call
	other.Lease.Lo = 2
	f.expect(t, call, limiter.Acquire, 3, true, 0)
	f.expect(t, &other, limiter.Acquire, 3, false, 0)
	f.expect(t, call, limiter.Renew, 1, true, 0)
	f.expect(t, call, limiter.Release, 1, true, 1)
	f.expect(t, &other, limiter.Acquire, 3, true, 0)
}

func TestNoFirstCall(t *testing.T) {
	t.Parallel()
	f := newShareFixture(t, sixNodes...)
	small := perMinute(limiter.TokenBucket, 5)
	durable := perMinute(limiter.Quota, 5)
	closed := perMinute(limiter.FixedWindow, 0)
	durable.Durable = true
	for _, limits := range [][]limiter.Limit{{durable}, {closed}, {durable, small}, {closed, small}} {
		call, _ := clustertest.Take(limiter.Subject{Hi: 1}, limits...)
		f.expect(t, call, limiter.Take, 1, false, 0)
	}
	call, results := clustertest.Take(limiter.Subject{Hi: 1}, small)
	call.Conserve = true
	if err := f.share.Do(call, results, false); !errors.Is(err, ErrConserved) {
		t.Errorf("conserved: error %v, results %+v", err, results)
	}
	call.Conserve = false
	f.expect(t, call, limiter.Take, 1, true, 4) // none of the above has charged it
}
