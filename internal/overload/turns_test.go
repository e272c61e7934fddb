package overload

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// sampled is local work that is large enough to be sampled every time.
var sampled = Demand{Checks: workPerSample * checksPerRequest}

// polledQueue returns a queue whose sockets are polled only when the test calls poll.
func polledQueue(t *testing.T) (q *Queue, poll func()) {
	polls := make(chan struct{})
	t.Cleanup(func() { close(polls) })
	q = NewQueue(QueueOptions{Processors: 1, Deadline: deadline, MaxWaiting: 1 << 20, Poll: func() { <-polls }})
	return q, func() {
		synctest.Wait()
		polls <- struct{}{}
		synctest.Wait()
		if q.turns.backlogged.Load() && q.turns.callers.Load() > 0 {
			polls <- struct{}{} // the checks of the turn have run, and the next poll decides whether the process is idle
			synctest.Wait()
		}
	}
}

// startsAtOnce reports whether n groups of local checks start without a turn.
func startsAtOnce(q *Queue, n int) bool {
	for range n {
		if !q.TryEnter(&sampled, new(Permit)) {
			return false
		}
	}
	return true
}

func TestAStallWithLittleTrafficStartsNoTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := polledQueue(t)
		startsAtOnce(q, 1)
		time.Sleep(time.Second)
		if !startsAtOnce(q, 4) || q.meter.Refresh().Queue != Empty {
			t.Error("checks have to wait")
		}
	})
}

func TestABusyApplicationWithSteadyTrafficStartsNoTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := polledQueue(t)
		for range 100 { // 640 requests a second
			if !startsAtOnce(q, 1) {
				t.Fatal("checks have to wait")
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}

func TestATurnGrowsWithTheTimeThatTheApplicationTakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, poll := polledQueue(t)
		startsAtOnce(q, 100)
		time.Sleep(maxLag)
		startsAtOnce(q, 1)
		for range 1000 {
			go enter(t.Context(), q, Demand{Checks: 1})
		}
		time.Sleep(300*maxRequestCost - maxLag)
		poll()
		if q.Waiting() != 700 {
			t.Errorf("%d checks still wait, want 700", q.Waiting())
		}
		time.Sleep(MaxWait) // for the other callers
	})
}

// A container with a fraction of a core still has several processors.
func TestTwoHundredClientsCanStartTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(QueueOptions{Processors: 4, Deadline: deadline, MaxWaiting: 1 << 20, Poll: func() { <-t.Context().Done() }})
		startsAtOnce(q, 1)
		time.Sleep(maxLag)
		if startsAtOnce(q, 200/workPerSample) {
			t.Error("checks still start while a socket is waiting")
		}
	})
}

// Clients whose calls are late send nothing that could overtake a probe.
func TestManyUnansweredRequestsStartTurns(t *testing.T) {
	for _, c := range []struct {
		unanswered int
		lag        time.Duration
		turns      bool
	}{
		{maxOpen, maxLag, true},
		{maxOpen - 1, maxLag, false},
		{maxOpen, maxLag - 1, false},
		{200, 200 * maxRequestCost, true},
		{200, 400 * maxRequestCost, false}, // the application's own work has caused the lag
	} {
		synctest.Test(t, func(t *testing.T) {
			q, poll := polledQueue(t)
			forwarded := Demand{Checks: 1}
			forwarded.AddCall(1)
			permits := fill(q, forwarded)
			for _, p := range permits[c.unanswered:] {
				p.Release(true)
			}

			startsAtOnce(q, 1)
			time.Sleep(c.lag)
			poll()
			if turns := !startsAtOnce(q, 1); turns != c.turns {
				t.Errorf("%+v: turns are %t", c, turns)
			}
		})
	}
}

func TestOtherSocketsDoNotWaitBehindAFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, poll := polledQueue(t)
		if !startsAtOnce(q, 100) {
			t.Fatal("checks have to wait although no socket has")
		}
		time.Sleep(maxLag)
		if startsAtOnce(q, 2) {
			t.Fatal("checks still start while a socket is waiting")
		}

		var flood, logins atomic.Int64
		check := func(flow uint64, served *atomic.Int64) {
			if _, err := enter(t.Context(), q, Demand{Checks: 1, Flow: flow}); err == nil {
				served.Add(1)
			}
		}
		const turns = 5
		for range turns*workPerTurn - 1 {
			go check(0, &flood)
		}
		synctest.Wait()
		go check(1, &logins)

		for turn := int64(1); turn <= turns; turn++ {
			poll()
			if logins.Load() != 1 || flood.Load() != turn*workPerTurn-1 {
				t.Fatalf("%d turns have served %d logins and %d other checks", turn, logins.Load(), flood.Load())
			}
		}
		if startsAtOnce(q, 1) {
			t.Error("the next wave of the flood would start all at once")
		}

		if q.meter.Load().Queue != ForCPU {
			t.Error("the meter does not know of the flood")
		}

		time.Sleep(2 * turnsLinger)
		if !q.meter.Refresh().Idle() {
			t.Error("an idle node counts as overloaded")
		}
		go check(1, &logins)
		poll()
		if logins.Load() != 2 || !startsAtOnce(q, 100) {
			t.Error("checks still have to wait after the flood")
		}
	})
}

func TestALongPollCountsAsADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := polledQueue(t)
		startsAtOnce(q, 100)
		time.Sleep(2 * MinDelay)
		if got := q.meter.Refresh().Delay; got != 2*MinDelay {
			t.Errorf("got %v, want %v", got, 2*MinDelay)
		}
	})
}

func TestStartedWorkGoesBeforeTheNextTurn(t *testing.T) {
	for _, c := range []struct{ poll, betweenTurns time.Duration }{
		{time.Microsecond, 2 * time.Microsecond},
		{time.Millisecond, maxYield + 2*time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			queued := make(chan struct{})
			q := NewQueue(QueueOptions{Processors: 1, Deadline: deadline, MaxWaiting: 1 << 20, Poll: func() {
				<-queued
				time.Sleep(c.poll)
			}})
			startsAtOnce(q, 100)
			time.Sleep(maxLag)
			startsAtOnce(q, 1)

			started := make(chan time.Time, 2*workPerTurn)
			for range cap(started) {
				go func() {
					enter(t.Context(), q, sampled)
					started <- time.Now()
				}()
			}
			synctest.Wait()
			close(queued)
			first := <-started
			if pause := (<-started).Sub(first); pause != c.betweenTurns {
				t.Errorf("with polls of %v, turns are %v apart, want %v", c.poll, pause, c.betweenTurns)
			}
			time.Sleep(MaxWait) // for the other callers
		})
	}
}

func TestAFewLargeBatchesEndTheTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, poll := polledQueue(t)
		startsAtOnce(q, 100)
		time.Sleep(maxLag)
		startsAtOnce(q, 1)
		for range 10 {
			go enter(t.Context(), q, sampled)
		}
		poll()
		if q.Waiting() != 0 {
			t.Errorf("%d checks still wait", q.Waiting())
		}
	})
}

func TestTheWaitForATurnIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := polledQueue(t)
		startsAtOnce(q, 100)
		time.Sleep(maxLag)
		startsAtOnce(q, 1)
		wantOutcome(t.Context(), t, q, Demand{Checks: 1}, ErrOverloaded, MaxWait)
	})
}

func TestASingleCheckDoesNotWaitWhileTurnsMakeUpForABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, poll := polledQueue(t)
		startsAtOnce(q, 100)
		time.Sleep(maxLag)
		startsAtOnce(q, 2)

		var batches, logins atomic.Int64
		check := func(d Demand, served *atomic.Int64) {
			if _, err := enter(t.Context(), q, d); err == nil {
				served.Add(1)
			}
		}
		for range 2 * workPerTurn {
			go check(Demand{Checks: 4 * workPerTurn * checksPerRequest}, &batches)
		}
		poll()
		go check(Demand{Checks: 1}, &logins)
		poll()
		if batches.Load() != 1 || logins.Load() != 1 {
			t.Errorf("two turns have served %d batches and %d logins, want one of each", batches.Load(), logins.Load())
		}
	})
}
