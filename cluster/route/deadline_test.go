package route

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

type fixedLoad overload.Load

func (l fixedLoad) Load() overload.Load       { return overload.Load(l) }
func (l fixedLoad) Refresh() overload.Load    { return overload.Load(l) }
func (fixedLoad) NotePeerDelay(time.Duration) {}

func TestWaitForASlowOwner(t *testing.T) {
	t.Parallel()
	const ms, late, never = time.Millisecond, 3 * time.Second, time.Minute
	// On a node with CPU to spare, the pauses between polls double until they reach maxPause.
	const pollAfter200ms = (1+2+4+8)*ms + 19*maxPause
	busy := fixedLoad{Delay: overload.MinDelay}
	for name, row := range map[string]struct {
		load                                  fixedLoad
		fixed                                 bool
		priority                              overload.Priority
		alive, answers, timeout, contextLasts time.Duration
		took                                  time.Duration
	}{
		"a late answer counts":        {alive: never, answers: late, took: late},
		"also on a busy node":         {load: busy, alive: never, answers: late, took: late},
		"the wait is bounded":         {alive: never, answers: never, took: timing.Deadline + timing.Overtime},
		"and longer on a busy node":   {load: busy, alive: never, answers: never, took: timing.BusyDeadline + timing.Overtime},
		"the user has set a deadline": {load: busy, alive: never, answers: late, fixed: true, took: timing.Deadline},
		"the caller prefers a share":  {alive: never, answers: late, priority: overload.Prompt, took: timing.Deadline},
		"the caller has little time":  {load: busy, alive: never, answers: late, timeout: time.Second, took: timing.Deadline},
		"the caller has more time":    {alive: never, answers: late, timeout: 3 * time.Second, took: time.Second},
		"the context ends":            {alive: never, answers: late, contextLasts: time.Second, took: time.Second},
		"the owner is silent":         {load: busy, alive: 200 * ms, answers: late, took: 200 * ms},
		"it falls silent in overtime": {load: busy, alive: 2500 * ms, answers: late, took: 2500 * ms},
		"silence has filled a window": {load: fixedLoad{Queue: overload.ForOwners}, alive: 200 * ms, answers: late, took: pollAfter200ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, map[string]cluster.Peer{"b": stalledPeer{newSilentPeer(row.alive, row.answers)}}, "a", "b")
				f.router.deadline = timing.Deadline
				f.router.fixedDeadline = row.fixed
				f.router.meter = row.load
				ctx, cancel := context.WithTimeout(overload.WithPriority(t.Context(), row.priority), cmp.Or(row.contextLasts, never))
				defer cancel()
				if row.timeout != 0 {
					ctx = overload.WithCallerTimeout(ctx, row.timeout)
				}

				began := time.Now()
				call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
				err := f.router.Do(ctx, call, results)
				took := time.Since(began)
				if answered := row.took == row.answers; (err == nil) != answered || took != row.took {
					t.Errorf("%v after %v; want success=%t after %v", err, took, answered, row.took)
				}
				if live := row.alive == never; err != nil && (cluster.OwnerAfter(err) == overload.Live) != live {
					t.Errorf("got %v, but the owner is live: %t", err, live)
				}
			})
		})
	}
}

func TestOvertimeOfEachKindOfCall(t *testing.T) {
	t.Parallel()
	quota := []limiter.Charge{{Limit: &limiter.Limit{Durable: true}}}
	joined := &limiter.Stamp{Intent: limiter.Intent{Calls: "others"}}
	for name, row := range map[string]struct {
		call limiter.Call
		want time.Duration
	}{
		"a check":                   {limiter.Call{}, timing.Overtime},
		"usage of a share":          {limiter.Call{Purpose: limiter.ForReconcile}, 0},
		"a quota":                   {limiter.Call{Charges: quota, Unpooled: true}, timing.DurableOvertime},
		"a quota that uses a share": {limiter.Call{Charges: quota}, 0},
		"one of several quotas":     {limiter.Call{Charges: quota, Unpooled: true, Stamp: joined}, 0},
	} {
		if got := (overload.Check{Kind: kindOf(&row.call)}).Overtime(); got != row.want {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}

func TestExtraTimeForTheStandby(t *testing.T) {
	t.Parallel()
	flooded := overload.Load{Queue: overload.ForCPU}
	for name, row := range map[string]struct {
		load             overload.Load
		fixed            bool
		callerHas, extra time.Duration
	}{
		"flooded":                     {load: flooded, callerHas: time.Minute, extra: timing.ReplicaWait},
		"idle":                        {callerHas: time.Minute},
		"the standby may be busy":     {load: overload.Load{PeerDelay: overload.MinDelay}, callerHas: time.Minute, extra: timing.Overtime},
		"the user has set a deadline": {load: flooded, fixed: true, callerHas: time.Minute},
		"the caller has little time":  {load: flooded, callerHas: time.Millisecond, extra: time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			now := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), row.callerHas)
			defer cancel()
			rt := retrier{router: &Router{fixedDeadline: row.fixed}, ctx: ctx, load: row.load, deadline: now, overtimeEnd: now.Add(timing.Overtime)}
			if extra := rt.replicaDeadline().Sub(now); extra != row.extra {
				t.Errorf("%s: got %v, want %v", name, extra, row.extra)
			}
		})
	}
}

// hungPeer has answered nothing since a time, and its session is down.
type hungPeer struct {
	clustertest.Peer
	since time.Time
}

func (p *hungPeer) Answered(within time.Duration) bool { return time.Since(p.since) < within }

func TestBusyNodesWaitForTheTakeoverOfAHungOwner(t *testing.T) {
	t.Parallel()
	busy := fixedLoad{Delay: overload.MinDelay}
	for name, row := range map[string]struct {
		load     fixedLoad
		hungFor  time.Duration
		replaced bool
	}{
		"busy nodes":   {busy, 2 * time.Second, true},
		"idle nodes":   {fixedLoad{}, 2 * time.Second, false},
		"a long split": {busy, time.Minute, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &hungPeer{Peer: clustertest.Peer{Down: true}, since: time.Now().Add(-row.hungFor)}
			c := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error { return nil }}
			f := newFixture(t, map[string]cluster.Peer{"b": b, "c": c}, "a", "b", "c")
			f.owner.standby = "c"
			f.router.meter = row.load
			f.router.deadline = timing.Deadline
			f.router.fixedDeadline = false
			f.router.locator = failingOver{Locator: f.router.locator, at: time.Now().Add(3 * time.Second)}

			began := time.Now()
			call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
			err := f.router.Do(t.Context(), call, results)
			if waited := time.Since(began) > 0; (err == nil) != row.replaced || waited != row.replaced {
				t.Errorf("%s: got %v after %v; want a wait and the standby's answer: %t", name, err, time.Since(began), row.replaced)
			}
		})
	}
}
