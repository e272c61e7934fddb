package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// refusedFlood returns a flood in which the flow "api" has used up its own room, and a round of checks was refused.
func refusedFlood() *flood {
	f := &flood{timeout: time.Second}
	refuseRound(f)
	for range minFlowLimit {
		f.enter("api")
	}
	return f
}

func enters(f *flood, flow string) bool {
	ok, _ := f.enter(flow)
	return ok
}

func refuseRound(f *flood) {
	f.callers.Store(10_000)
	sent := time.Now()
	time.Sleep(time.Second)
	for range 100 {
		f.noteRefusal(sent)
	}
}

func TestFloodLimitFollowsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := refusedFlood()
		wantLimit := func(limit int32) {
			t.Helper()
			for f.callers.Store(0); f.callers.Load() <= limit && enters(f, "api"); {
				f.callers.Add(1)
			}
			if sent := f.callers.Load(); sent != limit {
				t.Errorf("%d checks were sent, want %d", sent, limit)
			}
		}

		for _, limit := range []int32{1024, 512, 256, 128, 128} {
			wantLimit(limit)
			refuseRound(f)
		}
		for range 10 * answersPerStep {
			f.raiseLimit()
		}
		wantLimit(138)
	})
}

func TestFloodLeavesRoomForOtherPolicies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := refusedFlood()
		for i := range 1000 {
			if ok, light := f.enter("login"); !ok || !light || enters(f, "api") {
				t.Fatalf("round %d: want only the login to be sent", i)
			}
			f.leave("login")
		}
	})
}

func TestFloodLastsWhileNodesAnswerAndChecksAreHeldBack(t *testing.T) {
	for _, answers := range []bool{true, false} {
		for _, checks := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				f := refusedFlood()
				refuseRound(f)
				f.callers.Store(crowd - 1)
				for range 10 {
					time.Sleep(time.Second)
					if checks && f.ongoing() {
						f.enter("api")
					}
					if answers {
						f.noteAnswer()
					}
				}
				if got := f.ongoing(); got != (answers && checks) {
					t.Errorf("with answers %v and checks %v, the flood goes on: %v", answers, checks, got)
				}
			})
		}
	}
}

func TestFloodLastsWithoutAnswersWhileTheProcessIsStarved(t *testing.T) {
	for name, row := range map[string]struct {
		load              overload.Load
		nodesGone, goesOn bool
	}{
		"starved":                         {load: overload.Load{Delay: overload.MinDelay}, goesOn: true},
		"the nodes hang":                  {},
		"starved, and the nodes are gone": {load: overload.Load{Delay: overload.MinDelay}, nodesGone: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := refusedFlood()
			if row.nodesGone {
				f.end()
			}
			for range 2 * floodTimeouts {
				f.noteUnanswered(row.load)
				time.Sleep(time.Second)
			}
			if got := f.ongoing(); got != row.goesOn {
				t.Errorf("%s: the flood goes on: %v, want %v", name, got, row.goesOn)
			}
		})
	}
}

func TestUnansweredChecksProlongTheFloodOfAStarvedClient(t *testing.T) {
	c, err := New(Options{Addresses: []string{"http://127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close(t.Context()) // only this test may change the flood

	synctest.Test(t, func(t *testing.T) {
		refuseRound(&c.flood)
		for range 2 * floodTimeouts {
			c.meter.Probe(overload.MinDelay)
			d, err := c.result(t.Context(), &exchange{err: &unavailableError{cause: context.DeadlineExceeded}})
			if d.Allowed || !errors.Is(err, policy.ErrOverloaded) {
				t.Fatalf("got %+v, %v; want a refusal for overload", d, err)
			}
			time.Sleep(c.flood.timeout)
		}
	})
}

func TestCallersDeadlineInABusyProcessIsARefusal(t *testing.T) {
	for _, delay := range []time.Duration{0, overload.MinDelay} {
		c, err := New(Options{Addresses: []string{"http://127.0.0.1:1"}, FailureMode: FailOpen})
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close(t.Context()) // only this test may probe

		synctest.Test(t, func(t *testing.T) {
			c.meter.Probe(delay)
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			<-ctx.Done()

			request := policy.Request{Key: "ana", Limit: &limiter.Limit{Count: 4, Period: time.Hour}}
			d, err := c.result(ctx, &exchange{call: wire.Call{Request: request}, err: interrupted(ctx, true)})
			busy := delay > 0
			want := limiter.CauseOwnerUnreachable
			if busy {
				want = limiter.CauseOverloaded
			}
			if d.Allowed == busy || d.Cause != want || errors.Is(err, policy.ErrOverloaded) != busy {
				t.Errorf("with a delay of %v: got %+v, %v; want allowed %v because of %v", delay, d, err, !busy, want)
			}
		})
	}
}
