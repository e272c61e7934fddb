package route

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// silentPeer takes calls and counts as alive until the given time. It admits them after
// answerAfter, and then says so late.
type silentPeer struct {
	clustertest.Peer
	aliveUntil time.Time
}

func newSilentPeer(aliveFor, answerAfter time.Duration) *silentPeer {
	p := &silentPeer{aliveUntil: time.Now().Add(aliveFor)}
	p.Answer = func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
		late := &limiter.LateReplyError{Cause: limiter.ErrPeerSilent, Done: make(chan struct{})}
		time.AfterFunc(answerAfter, func() {
			late.Finish([]limiter.Result{{Allowed: true, ResetAfter: time.Hour}}, false)
		})
		return late
	}
	return p
}

func (p *silentPeer) Alive() bool { return time.Now().Before(p.aliveUntil) }

// failingOver names the member b until a time, and c from then on.
type failingOver struct {
	Locator
	at time.Time
}

func (f failingOver) Decider(*cluster.View, *limiter.Call) string {
	if time.Now().Before(f.at) {
		return "b"
	}
	return "c"
}

func TestWaitForASilentOwner(t *testing.T) {
	t.Parallel()
	const ms, never = time.Millisecond, time.Minute
	for name, row := range map[string]struct {
		alive, answers, replaced, callerWaits time.Duration
		successor                             limiter.Source
		took                                  time.Duration
		fails, refunded                       bool
	}{
		"it answers":                 {alive: never, answers: 500 * ms, replaced: never, callerWaits: never, took: 500 * ms},
		"it answers too late":        {alive: never, answers: time.Second, replaced: never, callerWaits: never, took: timing.Deadline, fails: true, refunded: true},
		"the caller has less time":   {alive: never, answers: 500 * ms, replaced: never, callerWaits: 100 * ms, took: 100 * ms, fails: true, refunded: true},
		"it is known to be down":     {alive: 200 * ms, answers: time.Second, replaced: never, callerWaits: never, took: 200 * ms, fails: true, refunded: true},
		"it hands off with a charge": {alive: never, answers: time.Second, replaced: 300 * ms, callerWaits: never, took: 300 * ms, refunded: true},
		"a standby lacks its charge": {alive: never, answers: time.Second, replaced: 300 * ms, callerWaits: never, took: 300 * ms, successor: limiter.SourceStandby},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newSilentPeer(row.alive, row.answers)
				c := &clustertest.Peer{Answer: func(_ context.Context, _ time.Time, _ *limiter.Call, results []limiter.Result) error {
					results[0] = limiter.Result{Allowed: true, Source: row.successor}
					return nil
				}}
				f := newFixture(t, map[string]cluster.Peer{"b": b, "c": c}, "a", "b", "c")
				began := time.Now()
				f.router.deadline = timing.Deadline
				f.router.locator = failingOver{f.owner, began.Add(row.replaced)}
				ctx, cancel := context.WithTimeout(t.Context(), row.callerWaits)
				defer cancel()
				call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
				err := f.router.Do(ctx, call, results)
				if took := time.Since(began); errors.Is(err, cluster.ErrUnreachable) != row.fails || took < row.took || took > row.took+2*maxPause {
					t.Errorf("%v after %v; want failure=%t after %v", err, took, row.fails, row.took)
				}
				time.Sleep(2 * time.Second)
				if refunded := f.share.Status().Pending > 0; refunded != row.refunded || b.Calls != 1 {
					t.Errorf("refunded=%t after %d calls to the owner; want %t after 1", refunded, b.Calls, row.refunded)
				}
			})
		})
	}
}

// stalledPeer is a silentPeer that is no longer reachable once it is no longer alive, like a real session.
type stalledPeer struct{ *silentPeer }

func (p stalledPeer) Reachable() bool { return p.Alive() }

func (p stalledPeer) Answered(time.Duration) bool { return p.Alive() }

func TestAFailureSaysWhetherTheOwnerWasDown(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		alive time.Duration
		down  bool
	}{
		"silent before the call": {alive: 0, down: true},
		"silent during the call": {alive: timing.Deadline / 2, down: true},
		"only slow":              {alive: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := stalledPeer{newSilentPeer(row.alive, time.Minute)}
			f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
			f.router.deadline = timing.Deadline

			call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
			err := f.router.Do(t.Context(), call, results)
			down := cluster.OwnerAfter(err) == overload.Gone
			if !errors.Is(err, cluster.ErrUnreachable) || down != row.down {
				t.Errorf("%s: got %v with down=%t; want a failure with %t", name, err, down, row.down)
			}
		})
	}
}

// Reconciliation can start as soon as the session has read a late reply, so the refund must
// be pending by then. The reply can also arrive before the router has registered the refund.
func TestLateChargeIsRefundedSynchronously(t *testing.T) {
	t.Parallel()
	for name, early := range map[string]bool{"reply after Do": false, "reply during Do": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				late := &limiter.LateReplyError{Cause: context.DeadlineExceeded, Done: make(chan struct{})}
				reply := func() { late.Finish([]limiter.Result{{Allowed: true, ResetAfter: time.Hour}}, false) }
				b := &clustertest.Peer{Answer: func(_ context.Context, deadline time.Time, _ *limiter.Call, _ []limiter.Result) error {
					time.Sleep(time.Until(deadline))
					if early {
						reply()
					}
					return late
				}}
				f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
				call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
				if err := f.router.Do(t.Context(), call, results); !errors.Is(err, cluster.ErrUnreachable) {
					t.Fatalf("got %v, want ErrUnreachable", err)
				}
				if !early {
					reply()
				}
				if pending := f.share.Status().Pending; pending != 1 {
					t.Errorf("%d keys have a pending refund, want 1", pending)
				}
			})
		})
	}
}

// slowDisk decides every call here, once a write of 30 ms has ended.
type slowDisk struct{ Local }

func (slowDisk) Do(*limiter.Call, []limiter.Result) (cluster.Kept, error) {
	return func(within time.Duration) error {
		time.Sleep(min(within, 30*time.Millisecond))
		if within < 30*time.Millisecond {
			return cluster.ErrNotKept
		}
		return nil
	}, nil
}

func TestCallersDeadlineBoundsTheDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil, "a")
		f.router.local = slowDisk{f.owner}
		call, results := clustertest.Take(limiter.Subject{}, clustertest.PerHour(5))
		for _, replaced := range []bool{false, true} {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Millisecond)
			if replaced {
				ctx = context.WithValue(ctx, overload.UrgencyKey{}, overload.Urgency{OwnDeadline: time.Now().Add(50 * time.Millisecond)})
			}
			if err := f.router.Do(ctx, call, results); (err == nil) != replaced {
				t.Errorf("with a later deadline for the disk: %t; got %v", replaced, err)
			}
			cancel()
		}
	})
}

// The fixture has no hot-key cache, as with cluster.denied_cache off.
func TestShareHearsALateDenial(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var late *limiter.LateReplyError
		b := &clustertest.Peer{Answer: func(_ context.Context, deadline time.Time, _ *limiter.Call, _ []limiter.Result) error {
			time.Sleep(time.Until(deadline))
			late = &limiter.LateReplyError{Cause: context.DeadlineExceeded, Done: make(chan struct{})}
			return late
		}}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(5))
		for range 2 {
			if err := f.router.Do(t.Context(), call, results); !errors.Is(err, cluster.ErrUnreachable) || call.Unpooled {
				t.Fatalf("got %v, with Unpooled %t", err, call.Unpooled)
			}
			late.Finish([]limiter.Result{{RetryAfter: time.Hour}}, false)
			if err := f.share.Do(call, results, true); err != nil || results[0].Allowed {
				t.Errorf("the share answers %+v, %v", results[0], err)
			}
		}
	})
}
