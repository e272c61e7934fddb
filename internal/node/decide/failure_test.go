package decide

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/transport"
)

func TestFailureModesOfASoftLimitWithoutAShare(t *testing.T) {
	t.Parallel()
	var log testkit.Log
	view := testkit.Value(cluster.AloneView("n1"))
	diskless := new(durableshare.Share)
	e := New(Options{View: func() *cluster.View { return view }, DurableShare: diskless, Logger: log.Logger()})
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
		p := &part{err: row.err, cause: limiter.CauseOwnerUnreachable, mode: row.mode, results: make([]limiter.Result, 1)}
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

func TestWhatDecidesAFailedCall(t *testing.T) {
	t.Parallel()
	silent := &cluster.UnreachableError{Member: "n2", Err: transport.ErrDeadline}
	late := &cluster.LateError{Err: silent}
	for name, row := range map[string]struct {
		err      error
		mode     policy.Unreachable
		flooded  bool
		deadline time.Duration
		want     limiter.Source
		logged   string
	}{
		"a silent owner":            {err: silent, want: limiter.SourceShare, logged: "owner_unreachable"},
		"a silent owner in a flood": {err: silent, flooded: true, want: limiter.SourceShare, logged: "owner_unreachable"},
		"a live owner":              {err: late, want: limiter.SourceFailClosed, logged: "owner_slow"},
		"a live owner in a flood":   {err: late, flooded: true, want: limiter.SourceFailClosed, logged: "overloaded"},
		"allow":                     {err: late, mode: policy.Allow, flooded: true, want: limiter.SourceFailOpen, logged: "overloaded"},
		"share":                     {err: late, mode: policy.Share, want: limiter.SourceShare, logged: "owner_slow"},
		"share in a flood":          {err: late, mode: policy.Share, flooded: true, want: limiter.SourceFailClosed, logged: "overloaded"},
		"a configured deadline":     {err: late, deadline: time.Second, want: limiter.SourceShare, logged: "owner_slow"},
		"a full owner":              {err: limiter.ErrFull, want: limiter.SourceFailClosed, logged: "owner_full"},
	} {
		var log testkit.Log
		alone := testkit.Value(cluster.AloneView("n1"))
		view := func() *cluster.View { return alone }
		queue := overload.NewQueue(overload.QueueOptions{Processors: 1})
		if row.flooded {
			queue.Meter().NoteTurn()
		}
		share := share.NewShare(limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 10}), cluster.NewClockFrom(time.Now), view)
		e := New(Options{Queue: queue, Router: route.New(route.Options{Deadline: row.deadline}), Share: share, View: view, Logger: log.Logger()})

		p := &part{err: row.err, mode: row.mode, results: make([]limiter.Result, 1)}
		p.call.Charges = []limiter.Charge{{Limit: new(limiter.PerMinute(5)), Cost: 1}}
		e.fallBack(t.Context(), p)
		if got := p.results[0].Source; got != row.want {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
		if !log.Contains(row.logged) || log.Contains("out of reach") != (row.logged == "owner_unreachable") {
			t.Errorf("%s: the log is %s", name, &log)
		}
	}
}

// A busy owner that could not store a count in time is still counting. Only escrow is safe beside it.
func TestACallThatABusyOwnerHasDeclined(t *testing.T) {
	t.Parallel()
	queue := overload.NewQueue(overload.QueueOptions{Processors: 1})
	queue.Meter().NotePeerDelay(time.Second)
	e := New(Options{Queue: queue, Router: route.New(route.Options{})})
	for conserve, want := range map[bool]overload.Action{false: overload.Refuse, true: overload.FallBack} {
		p := &part{err: &cluster.UnreachableError{Member: "n2", Err: cluster.ErrNotKept}}
		p.call.Conserve = conserve
		if got, _ := e.judge(t.Context(), p.err, overload.Check{Priority: p.priority()}); got != want {
			t.Errorf("conserve is %t: got action %d, want %d", conserve, got, want)
		}
	}
}
