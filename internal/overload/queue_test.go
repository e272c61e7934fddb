package overload

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const deadline = 800 * time.Millisecond

func newQueue() *Queue {
	return NewQueue(QueueOptions{Processors: 1, Deadline: deadline, MaxWaiting: 1 << 20})
}

// callsTo returns a group of checks that each call one owner.
func callsTo(owner, checks int) Demand {
	d := Demand{Checks: checks}
	for range checks {
		d.AddCall(owner)
	}
	return d
}

func storedAt(owner, standby, checks int) Demand {
	d := Demand{Checks: checks}
	for range checks {
		d.AddStoredCall(owner, standby)
	}
	return d
}

func enter(ctx context.Context, q *Queue, d Demand) (p Permit, err error) {
	if q.TryEnter(&d, &p) {
		return p, nil
	}
	return q.Wait(ctx, d, new(Patience))
}

// fill takes permits until there is no room for d.
func fill(q *Queue, d Demand) (permits []Permit) {
	for {
		var p Permit
		if !q.TryEnter(&d, &p) {
			return permits
		}
		permits = append(permits, p)
	}
}

// crowd has callers repeat d until the test ends. serve does the work, and reports whether it was in time.
func crowd(t *testing.T, q *Queue, d Demand, callers int, serve func() bool) {
	ctx := t.Context()
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	for range callers {
		all.Go(func() {
			for ctx.Err() == nil {
				p, err := enter(ctx, q, d)
				if err != nil {
					time.Sleep(10 * time.Millisecond)
					continue
				}
				p.Release(serve())
			}
		})
	}
	synctest.Wait()
}

func answerAfter(d time.Duration) func() bool {
	return func() bool {
		time.Sleep(d)
		return true
	}
}

// wantOutcome requires that d ends its wait with the error want, after the given time.
func wantOutcome(ctx context.Context, t *testing.T, q *Queue, d Demand, want error, after time.Duration) {
	t.Helper()
	began := time.Now()
	p, err := enter(ctx, q, d)
	p.Release(true)
	if took := time.Since(began); !errors.Is(err, want) || took != after {
		t.Errorf("got %v after %v, want %v after %v", err, took, want, after)
	}
}

func TestStuckCallsLeaveRoomForOthers(t *testing.T) {
	for name, c := range map[string]struct {
		stuck, other Demand
		room         int
	}{
		"another owner":              {callsTo(1, 1), callsTo(2, 1), 128},
		"another standby":            {storedAt(0, 1, 1), storedAt(0, 2, 1), 128},
		"a check that needs no disk": {storedAt(1, 1, 1), callsTo(1, 1), 256},
		"a check beside batches":     {callsTo(1, 100), callsTo(1, 1), 256},
		"a quota beside batches":     {storedAt(0, 1, 100), storedAt(0, 1, 1), 256},
	} {
		q := newQueue()
		fill(q, c.stuck)
		if room := len(fill(q, c.other)); room != c.room {
			t.Errorf("%s has room for %d calls, want %d", name, room, c.room)
		}
		if !q.TryEnter(&Demand{Checks: 1}, new(Permit)) {
			t.Errorf("%s: a local check has to wait", name)
		}
	}
}

func TestStoredBatchesStartSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		var started atomic.Int64
		crowd(t, q, storedAt(0, 1, 32), 100, func() bool {
			started.Add(32)
			time.Sleep(10 * time.Millisecond)
			return true
		})
		if got := started.Load(); got != 64 {
			t.Errorf("%d calls start before the first answer, want 64", got)
		}

		time.Sleep(55 * time.Millisecond)
		started.Store(0)
		time.Sleep(10 * time.Millisecond)
		if got := started.Load(); got != 256 {
			t.Errorf("%d calls start in a round trip to a quick owner, want 256", got)
		}
	})
}

func TestTheWaitForABusyOwnerIsBounded(t *testing.T) {
	d := callsTo(1, 1)
	run := func(name string, body func(*testing.T, *Queue)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQueue()
				crowd(t, q, d, 5000, answerAfter(300*time.Millisecond))
				body(t, q)
			})
		})
	}

	run("no deadline", func(t *testing.T, q *Queue) {
		began := time.Now()
		var patience Patience
		for range 3 { // as the parts of a long batch do
			if _, err := q.Wait(t.Context(), d, &patience); !errors.Is(err, ErrOverloaded) {
				t.Errorf("got %v", err)
			}
		}
		if took := time.Since(began); took != MaxWait || q.Refused() < 3 {
			t.Errorf("%d checks were refused after %v", q.Refused(), took)
		}
	})
	run("a deadline", func(t *testing.T, q *Queue) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		wantOutcome(ctx, t, q, d, ErrOverloaded, 10*time.Millisecond)
	})
	run("a remote caller", func(t *testing.T, q *Queue) {
		ctx := WithCallerTimeout(t.Context(), time.Second)
		wantOutcome(ctx, t, q, d, ErrOverloaded, 500*time.Millisecond)
	})
	run("a caller that leaves", func(t *testing.T, q *Queue) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		wantOutcome(ctx, t, q, d, context.Canceled, time.Millisecond)
		if q.Refused() != 0 {
			t.Error("it counts as refused")
		}
	})
}

func TestASilentOwnerIsNoOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		d := callsTo(1, 1)
		stuck := fill(q, d)
		remote := WithCallerTimeout(t.Context(), time.Second)
		wantOutcome(t.Context(), t, q, d, ErrSilent, deadline)
		wantOutcome(remote, t, q, d, ErrSilent, deadline)

		const takeover = 600 * time.Millisecond
		time.AfterFunc(takeover, func() { stuck[0].Release(true) })
		wantOutcome(remote, t, q, d, nil, takeover)
	})
}

func TestAFloodedPolicyDoesNotDelayAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 100 * time.Millisecond
		q := NewQueue(QueueOptions{Processors: 1, Deadline: deadline, MaxWaiting: 2000})
		flood := callsTo(1, 1)
		crowd(t, q, flood, 3000, answerAfter(roundTrip))
		if q.Waiting() != 1000 {
			t.Errorf("%d checks of one policy wait, want 1000", q.Waiting())
		}
		wantOutcome(t.Context(), t, q, flood, ErrOverloaded, 0)

		login := flood
		login.Flow = 1
		wantOutcome(t.Context(), t, q, login, nil, roundTrip)
	})
}

// The owner needs longer for a full lane than the deadline allows, and wastes its time on late calls.
func TestALaneAdaptsToItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var freeAt time.Time
		var timely, late atomic.Int64
		var fast atomic.Bool
		crowd(t, newQueue(), callsTo(1, 1), 400, func() bool {
			took := 100 * time.Millisecond
			if !fast.Load() {
				mu.Lock()
				took = max(time.Until(freeAt), 0) + 5*time.Millisecond
				freeAt = time.Now().Add(took)
				mu.Unlock()
			}
			time.Sleep(min(took, deadline))
			if took > deadline {
				late.Add(1)
				return false
			}
			timely.Add(1)
			return true
		})
		measure := func() (int64, int64) {
			time.Sleep(5 * time.Second)
			timely.Store(0)
			late.Store(0)
			time.Sleep(time.Second)
			return timely.Load(), late.Load()
		}

		if timely, late := measure(); timely < 199 || late != 0 {
			t.Errorf("an owner that can answer 200 calls a second has answered %d in time and %d late", timely, late)
		}
		fast.Store(true)
		if timely, _ := measure(); timely < 9*256 {
			t.Errorf("only %d calls in ten round trips after the owner has recovered", timely)
		}
	})
}

func TestRandomCallersStayWithinTheWindowAndLeaveNothingBehind(t *testing.T) {
	for seed := range uint64(5) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			millis := func(n int) time.Duration { return time.Duration(random.IntN(n)) * time.Millisecond }
			q := newQueue()
			var inFlight atomic.Int64
			var all sync.WaitGroup
			for range 3000 {
				d := storedAt(random.IntN(20), random.IntN(20), 1+random.IntN(maxSmallGroup))
				d.Flow = random.Uint64N(3)
				start, timeout, work := millis(1000), millis(3000), millis(900)
				all.Go(func() {
					time.Sleep(start)
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					defer cancel()
					began := time.Now()
					p, err := enter(ctx, q, d)
					if waited := time.Since(began); waited > min(timeout, MaxWait) || p.Held() != (err == nil) {
						t.Errorf("seed %d: got %v after %v of %v, and a permit: %v", seed, err, waited, timeout, p.Held())
					}
					if err != nil {
						return
					}
					if n := inFlight.Add(int64(d.calls)); n >= windowSize+maxSmallGroup {
						t.Errorf("seed %d: %d calls in flight", seed, n)
					}
					time.Sleep(work)
					inFlight.Add(-int64(d.calls))
					p.Release(work < deadline)
				})
			}
			all.Wait()

			room := len(fill(q, storedAt(0, 1, 1)))
			if q.Refused() == 0 || q.Waiting() != 0 || len(q.byFlow) != 0 || len(q.singleStored.blocked) != 0 || !q.meter.Load().Idle() || room != windowSize/2 {
				t.Errorf("seed %d: %d refused, %d still waiting, room for %d", seed, q.Refused(), q.Waiting(), room)
			}
		})
	}
}

func TestEnteringAnIdleQueueAllocatesNothing(t *testing.T) {
	q := newQueue()
	allocations := testing.AllocsPerRun(100, func() {
		p, _ := enter(t.Context(), q, callsTo(1, 1))
		p.Release(true)
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
