package client_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const microsecond = time.Microsecond

func fastBucket(perSecond int64) limiter.Limit { return limiter.PerSecond(perSecond).WithBurst(1) }

// forBothKinds runs test on virtual time, once with clients and once with embedded nodes.
func (s sharing) forBothKinds(t *testing.T, test func(t *testing.T, workers []worker)) {
	for kind, start := range map[string]func(testing.TB) []worker{"clients": s.clients, "nodes": s.nodes} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, start(t)) })
		})
	}
}

// Virtual time has exact timers, so without reservations it is the shortest sleep between checks that loses the rate.
func TestWorkersShareAFastBucket(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]sharing{
		"one worker":         {bucket: fastBucket(5000), workers: 1, callers: []int{32}},
		"three":              {bucket: fastBucket(5000), workers: 3, callers: []int{32, 32, 32}, step: 100 * microsecond},
		"far from the owner": {bucket: fastBucket(5000), workers: 2, callers: []int{0, 32}, step: 500 * microsecond},
		"unequal callers":    {bucket: fastBucket(5000), workers: 3, callers: []int{200, 8, 8}, step: 100 * microsecond},
		"ten":                {bucket: fastBucket(5000), workers: 10, callers: slices.Repeat([]int{16}, 10), step: 30 * microsecond, jitter: 100 * microsecond},
		"1000/s":             {bucket: fastBucket(1000), workers: 3, callers: []int{8, 8, 8}, step: 100 * microsecond},
		"400/s":              {bucket: fastBucket(400), workers: 5, callers: []int{8, 8, 8, 8, 8}, step: 100 * microsecond},
		"150/s, one caller":  {bucket: fastBucket(150), workers: 3, step: 100 * microsecond},
		"100/s":              {bucket: fastBucket(100), workers: 4, callers: []int{4, 4, 4, 4}, step: 100 * microsecond},
		"with a burst":       {bucket: limiter.PerSecond(2000).WithBurst(20), workers: 3, callers: []int{32, 32, 32}, step: 100 * microsecond},
		"inline":             {bucket: fastBucket(2000), workers: 3, callers: []int{8, 8, 8}, step: 100 * microsecond, call: waitInline},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "three" && name != "150/s, one caller" {
				testkit.FullOnly(t)
			}
			t.Parallel()
			s.forBothKinds(t, func(t *testing.T, workers []worker) {
				length := s.bucket.RefillTime(1000)
				seen := s.run(t, workers, length)
				t.Logf("calls: %v, %.0f%% of the rate", seen.byWorker, 100*s.used(seen, length))
				if got := s.used(seen, length); got < 0.95 {
					t.Errorf("the workers used %.2f of the rate", got)
				}
				if got := seen.smallestShare(); got < 0.5 && !slices.Contains(s.callers, 0) {
					t.Errorf("a worker got %.2f of an equal part", got)
				}
				s.checkNoExcess(t, seen)
			})
		})
	}
}

// Python's client waits in this way.
func TestReservationsLeaveTurnsToACallerThatPolls(t *testing.T) {
	t.Parallel()
	s := sharing{bucket: fastBucket(1000), workers: 2, callers: []int{32, 0}, step: 100 * microsecond}
	s.forBothKinds(t, func(t *testing.T, workers []worker) {
		var polled atomic.Int64
		var poller sync.WaitGroup
		poller.Go(func() {
			for end := time.Now().Add(time.Second); time.Now().Before(end); {
				d, err := workers[1].Check(t.Context(), policy.Request{Policy: "provider", Key: "account"})
				if err != nil || d.Delay != 0 {
					t.Errorf("a check that does not wait got %v and a delay of %v", err, d.Delay)
					return
				}
				if d.Allowed {
					polled.Add(1)
				}
				time.Sleep(d.RetryAfter)
			}
		})
		waited := len(s.run(t, workers, time.Second).times)
		poller.Wait()
		t.Logf("%d polled, %d waited", polled.Load(), waited)
		if got := int(polled.Load()); got < 50 || waited < 50 || got+waited > 1001 {
			t.Errorf("the poller made %d calls and the waiters %d, of 1,000", got, waited)
		}
	})
}

func TestPauseStopsTheWorkersOfAFastBucket(t *testing.T) {
	t.Parallel()
	const pausedAt, pause, reserved = 100 * time.Millisecond, 200 * time.Millisecond, 5 * time.Millisecond
	s := sharing{bucket: fastBucket(2000), workers: 2, callers: []int{32, 32}}
	s.forBothKinds(t, func(t *testing.T, workers []worker) {
		time.AfterFunc(pausedAt, func() {
			if _, err := workers[0].Pause(t.Context(), policy.Request{Policy: "provider", Key: "account"}, pause); err != nil {
				t.Error(err)
			}
		})
		seen := s.run(t, workers, 400*time.Millisecond)
		if i := slices.IndexFunc(seen.times, func(at time.Duration) bool { return at > pausedAt+reserved && at < pausedAt+pause }); i >= 0 {
			t.Errorf("a call was made %v into the pause", seen.times[i]-pausedAt)
		}
		if len(seen.times) < 380 {
			t.Errorf("%d calls before and after the pause, of 400", len(seen.times))
		}
		s.checkNoExcess(t, seen)
	})
}

func TestCallersThatCannotBeServedInTimeFailAtOnce(t *testing.T) {
	t.Parallel()
	twoASecond := limiter.PerSecond(2)
	for name, c := range map[string]struct {
		limit  limiter.Limit
		served int
	}{
		"a burst of 1":  {twoASecond.WithBurst(1), 5},
		"a burst of 4":  {twoASecond.WithBurst(4), 8},
		"a leaky queue": {twoASecond.WithAlgorithm(limiter.LeakyBucket), 5},
		"a sliding log": {twoASecond.WithAlgorithm(limiter.SlidingLog), 6},
		"a window":      {limiter.Limit{Algorithm: limiter.FixedWindow, Count: 2, Period: time.Second, Align: limiter.AlignFirst}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := sharing{bucket: c.limit, workers: 2, step: time.Millisecond}
			s.forBothKinds(t, func(t *testing.T, workers []worker) {
				began := time.Now()
				var served, failedLate atomic.Int64
				var callers sync.WaitGroup
				for range 20 {
					callers.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), 2200*time.Millisecond)
						defer cancel()
						d, err := workers[1].Wait(ctx, "provider", "account")
						switch {
						case err == nil:
							served.Add(1)
						case d.Allowed || !errors.Is(err, context.DeadlineExceeded):
							t.Errorf("%v, %+v", err, d)
						case time.Since(began) > 100*time.Millisecond:
							failedLate.Add(1)
						}
					})
				}

				// Those who were turned away do not count against a caller who comes after them.
				time.Sleep(50 * time.Millisecond)
				ctx, cancel := context.WithTimeout(t.Context(), 3200*time.Millisecond)
				defer cancel()
				if _, err := workers[1].Wait(ctx, "provider", "account"); err != nil {
					t.Errorf("the caller with more time: %v", err)
				}
				callers.Wait()
				if int(served.Load()) != c.served || failedLate.Load() != 0 {
					t.Errorf("%d were served, want %d; %d failed after waiting", served.Load(), c.served, failedLate.Load())
				}
			})
		})
	}
}
