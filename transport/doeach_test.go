package transport

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// The calls of DoEach are sent in one frame, and each has its own outcome.
func TestDoEachReportsErrorsPerCall(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, server := dialed(t, ClientOptions{Queue: 3})
		jobs := make([]*limiter.Job, 5)
		for i := range jobs {
			jobs[i] = &limiter.Job{Call: call(uint64(i), 1), Results: make([]limiter.Result, 1)}
		}
		jobs[1].Results = nil // which cannot be sent
		began := time.Now()
		done := make(chan struct{})
		go func() {
			defer close(done)
			c.DoEach(t.Context(), began.Add(20*time.Millisecond), jobs)
		}()
		indexes, _ := server.entries()
		if len(indexes) != 3 {
			t.Fatalf("%d calls in the frame, want as many as the queue takes", len(indexes))
		}
		server.answer(c.options.Placement.Digest(), indexes[0], indexes[2])
		<-done
		if took := time.Since(began); took != 20*time.Millisecond || jobs[1].Err == nil {
			t.Errorf("took %v; the call without room for its result: %v", took, jobs[1].Err)
		}
		for i, want := range map[int]error{0: nil, 2: ErrDeadline, 3: nil, 4: ErrQueueFull} {
			if j := jobs[i]; !errors.Is(j.Err, want) {
				t.Errorf("call %d: %+v, %v; want %v", i, j.Results[0], j.Err, want)
			}
		}
	})
}

// A caller that has returned reuses its memory for the next check.
func TestLateReplyDoesNotWriteCallersResults(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, server := dialed(t, ClientOptions{})
		results := []limiter.Result{{Remaining: 7}}
		left := make(chan error)
		go func() { left <- c.Do(t.Context(), time.Now().Add(time.Millisecond), call(1, 1), results) }()
		late, _ := server.entries()
		if err := <-left; !errors.Is(err, ErrDeadline) {
			t.Fatal(err)
		}
		next := asking(c, 10*time.Millisecond)
		server.entries()
		server.answer(c.options.Placement.Digest(), late...)
		if err := <-next; !errors.Is(err, ErrDeadline) || results[0].Remaining != 7 {
			t.Errorf("the next call, which nobody answers: %v; the results of the first: %+v", err, results)
		}
	})
}
