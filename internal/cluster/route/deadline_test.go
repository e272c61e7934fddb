package route

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/base/admission"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/clustertest"
	"github.com/murmurate/murmurate/internal/timing"
)

type fixedLoad struct{ backlogged, swamped, windowFull bool }

func (l fixedLoad) InTurns() bool    { return l.backlogged }
func (l fixedLoad) Backlogged() bool { return l.backlogged }
func (l fixedLoad) WindowFull() bool { return l.windowFull }
func (l fixedLoad) Swamped() bool    { return l.swamped }

func TestWaitOnAnOverloadedNode(t *testing.T) {
	t.Parallel()
	const ms, late, never = time.Millisecond, 1500 * time.Millisecond, time.Minute
	// Without a backlog, the pauses between polls double until they reach maxPause.
	const pollAfter200ms = (1+2+4+8)*ms + 19*maxPause
	for name, row := range map[string]struct {
		swamped, fixed, onlyWindowFull bool
		alive, answers, callerTimeout  time.Duration
		took                           time.Duration
	}{
		"a late answer counts":        {alive: never, answers: late, took: late},
		"only a window is full":       {alive: never, answers: late, onlyWindowFull: true, took: late},
		"silence has filled a window": {alive: 200 * ms, answers: late, onlyWindowFull: true, took: pollAfter200ms},
		"the wait is bounded":         {alive: never, answers: never, took: timing.OverloadDeadline},
		"the user has set a deadline": {alive: never, answers: late, fixed: true, took: timing.Deadline},
		"the caller has little time":  {alive: never, answers: late, callerTimeout: time.Second, took: timing.Deadline},
		"the caller has more time":    {alive: never, answers: late, callerTimeout: 3 * time.Second, took: time.Second},
		"the owner is silent":         {alive: 200 * ms, answers: late, took: 200 * ms},
		"the owner only seems silent": {alive: 200 * ms, answers: late, swamped: true, took: late},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, map[string]base.Peer{"b": newSilentPeer(row.alive, row.answers)}, "a", "b")
				f.router.deadline = timing.Deadline
				f.router.fixedDeadline = row.fixed
				f.router.load = fixedLoad{backlogged: !row.onlyWindowFull, windowFull: row.onlyWindowFull, swamped: row.swamped}
				ctx := t.Context()
				if row.callerTimeout != 0 {
					ctx = context.WithValue(ctx, admission.CallerTimeout{}, row.callerTimeout)
				}

				began := time.Now()
				call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
				err := f.router.Do(ctx, call, results)
				took := time.Since(began)
				if answered := row.took == row.answers; (err == nil) != answered || took != row.took {
					t.Errorf("%v after %v; want success=%t after %v", err, took, answered, row.took)
				}
			})
		})
	}
}

func TestExtraTimeForTheStandby(t *testing.T) {
	t.Parallel()
	busy := fixedLoad{backlogged: true}
	for name, row := range map[string]struct {
		load             fixedLoad
		fixed            bool
		callerHas, extra time.Duration
	}{
		"overloaded":                  {load: busy, callerHas: time.Second, extra: timing.ReplicaWait},
		"idle":                        {callerHas: time.Second},
		"swamped":                     {load: fixedLoad{backlogged: true, swamped: true}, callerHas: time.Second},
		"the user has set a deadline": {load: busy, fixed: true, callerHas: time.Second},
		"the caller has little time":  {load: busy, callerHas: timing.ReplicaWait / 2},
	} {
		r := &Router{load: row.load, fixedDeadline: row.fixed}
		deadline := time.Now()
		ctx, cancel := context.WithDeadline(t.Context(), deadline.Add(row.callerHas))
		if extra := r.replicaDeadline(ctx, deadline).Sub(deadline); extra != row.extra {
			t.Errorf("%s: got %v, want %v", name, extra, row.extra)
		}
		cancel()
	}
}
