package decide

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/admission"
	"github.com/murmurate/murmurate/internal/base/nodetable"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/fallback"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/transport"
)

func TestFailureModesOfASoftLimitWithoutAShare(t *testing.T) {
	t.Parallel()
	var log testkit.Log
	view := testkit.Value(base.AloneView("n1"))
	diskless := new(durableshare.Share)
	e := New(Options{View: func() *base.View { return view }, DurableShare: diskless, Logger: log.Logger()})
	down := errors.New("down")
	for _, row := range []struct {
		err  error
		mode policy.Unreachable
		want limiter.Source
	}{
		{down, policy.Share, limiter.SourceFailOpen},
		{down, policy.Deny, limiter.SourceFailClosed},
		{ErrClosed, policy.Share, limiter.SourceFailClosed},
	} {
		p := &part{err: row.err, mode: row.mode, results: make([]limiter.Result, 1)}
		p.call.Charges = []limiter.Charge{{Limit: &limiter.Limit{Soft: true, Durable: true}, Cost: 1}}
		e.applyFailureMode(t.Context(), p)
		if p.results[0].Source != row.want {
			t.Errorf("%v with mode %v: got %v, want %v", row.err, row.mode, p.results[0].Source, row.want)
		}
	}
	if !log.Contains("owner out of reach") {
		t.Errorf("log: %s", &log)
	}
}

func TestASwampedNodeUsesNoShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Log
		alone := testkit.Value(base.AloneView("n1"))
		view := func() *base.View { return alone }
		polled := make(chan struct{})
		queue := admission.New(admission.Options{Processors: 1, Poll: func() { <-polled }})
		share := fallback.NewShare(nodetable.New(limiter.TableOptions{MaxKeys: 10}), base.NewClockFrom(time.Now), view)
		e := New(Options{Queue: queue, Share: share, View: view, Logger: log.Logger()})
		wantSource := func(mode policy.Unreachable, want limiter.Source) {
			t.Helper()
			p := &part{err: &base.UnreachableError{Err: transport.ErrDeadline}, mode: mode, results: make([]limiter.Result, 1)}
			p.call.Charges = []limiter.Charge{{Limit: new(limiter.PerMinute(5)), Cost: 1}}
			e.fallBack(t.Context(), p)
			if got := p.results[0].Source; got != want {
				t.Errorf("mode %v: got %v, want %v", mode, got, want)
			}
		}

		for !queue.Swamped() {
			queue.TryEnter(&admission.Demand{Checks: 1000}, new(admission.Permit))
			time.Sleep(10 * time.Millisecond)
		}
		wantSource(policy.Local, limiter.SourceFailClosed)
		wantSource(policy.Allow, limiter.SourceFailOpen)

		close(polled)
		time.Sleep(2 * time.Second)
		wantSource(policy.Local, limiter.SourceShare)
	})
}

type reachablePeer struct{ base.Peer }

func (reachablePeer) Reachable() bool { return true }

func TestATakeoverIsNotMistakenForAnOverload(t *testing.T) {
	noOwnerYet := &cluster.ElsewhereError{}
	for name, row := range map[string]struct {
		awaitTurn, awaitRoom int
		cause                error
		overload             bool
	}{
		"a takeover on a busy host":      {awaitTurn: 20, cause: noOwnerYet},
		"a late answer on a busy host":   {awaitTurn: 20, cause: transport.ErrDeadline},
		"a takeover that fills a window": {awaitRoom: 500, cause: noOwnerYet},
		"the owner has just reconnected": {awaitTurn: 500, cause: cluster.ErrNoSession},
		"the owner has just resumed":     {awaitRoom: 500, cause: &base.AbandonedError{Err: transport.ErrDeadline}},
		"too many calls for the owner":   {awaitRoom: 500, cause: transport.ErrDeadline, overload: true},
		"a flood that delays a lease":    {awaitTurn: 500, cause: noOwnerYet, overload: true},
		"a flood that delays an answer":  {awaitTurn: 500, cause: transport.ErrDeadline, overload: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			queue := admission.New(admission.Options{Processors: 1, Deadline: time.Second, MaxWaiting: 1 << 20, Poll: func() { <-ctx.Done() }})
			view := &base.View{Sessions: map[string]base.Peer{"n2": reachablePeer{}}}
			e := New(Options{Queue: queue, View: func() *base.View { return view }, Logger: new(testkit.Log).Logger()})

			demand := admission.Demand{Checks: 1}
			if row.awaitRoom > 0 {
				demand.AddCall(2)
			}
			for queue.TryEnter(&demand, new(admission.Permit)) {
				time.Sleep(10 * time.Microsecond)
			}
			for range row.awaitTurn + row.awaitRoom {
				go func() { _, _ = queue.Wait(ctx, demand, new(admission.Patience)) }()
			}
			synctest.Wait()
			if queue.Waiting() != row.awaitTurn+row.awaitRoom || queue.Swamped() {
				t.Fatalf("%s: %d checks wait, swamped: %t", name, queue.Waiting(), queue.Swamped())
			}

			err := &cluster.UnreachableError{Member: "n2", Err: row.cause}
			if got := e.lateFromOverload(ctx, err); got != row.overload {
				t.Errorf("%s: overload is %t", name, got)
			}
		})
	}
}
