package route

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// errDeny makes a scriptedOwner deny a call.
var errDeny = errors.New("deny")

// scriptedOwner is member b. It gives its answers in order, and admits all later calls.
type scriptedOwner struct {
	clustertest.Peer
	answers []error
	seen    []*limiter.Call
	voids   []*limiter.Call
}

func (o *scriptedOwner) fixture(t *testing.T) *fixture {
	o.Answer = func(_ context.Context, _ time.Time, call *limiter.Call, results []limiter.Result) (err error) {
		if len(o.seen) < len(o.answers) {
			err = o.answers[len(o.seen)]
		}
		o.seen = append(o.seen, limiter.CloneCall(call))
		results[0] = limiter.Result{Allowed: err == nil, ResetAfter: time.Hour}
		if errors.Is(err, errDeny) {
			return nil
		}
		return err
	}
	f := newFixture(t, map[string]cluster.Peer{"b": o}, "a", "b")
	f.router.void = func(call *limiter.Call) { o.voids = append(o.voids, call) }
	return f
}

func (f *fixture) durableAsk(op limiter.Op) Ask {
	call, results := clustertest.Take(clustertest.SubjectOf(f.t, f.view, "b"), clustertest.PerHour(1))
	call.Op = op
	call.Charges[0].Limit.Durable = true
	call.Stamp = new(limiter.Stamp)
	return Ask{Call: call, Results: results}
}

var entryPoints = map[string]func(*fixture, Ask) error{
	"Do": func(f *fixture, a Ask) error { return f.router.Do(f.t.Context(), a.Call, a.Results) },
	"DoEach": func(f *fixture, a Ask) error {
		jobs := []limiter.Job{{Call: a.Call, Results: a.Results}}
		f.router.DoEach(f.t.Context(), jobs)
		return jobs[0].Err
	},
	"DoAll": func(f *fixture, a Ask) error {
		asks := []Ask{a}
		f.router.DoAll(f.t.Context(), asks, func(int) {
			if hasTicket(a.Call) {
				f.t.Error("the failure mode got the ticket")
			}
		})
		return asks[0].Err
	},
}

type attemptCase struct {
	op      limiter.Op
	answers []error // one for each expected attempt

	voids           int
	inDoubt, reuses bool
}

func TestTicketedAttempts(t *testing.T) {
	t.Parallel()
	failing := slices.Repeat([]error{cluster.ErrInDoubt}, 3)
	for name, test := range map[string]attemptCase{
		"admitted":            {answers: []error{nil}, reuses: true},
		"denied":              {answers: []error{errDeny}, reuses: true},
		"refused":             {answers: []error{cluster.ErrNotKept}, reuses: true},
		"rejected":            {answers: []error{cluster.ErrRejected}, reuses: true},
		"lost, then admitted": {answers: []error{errLost, nil}, reuses: true},
		"lost, then denied":   {answers: []error{errLost, errDeny}, voids: 1},
		"lost, then refused":  {answers: []error{errLost, cluster.ErrNotKept}, voids: 1, inDoubt: true},
		"lost, then full":     {answers: []error{errLost, limiter.ErrFull}, voids: 1, inDoubt: true},
		"silent":              {answers: []error{&limiter.LateReplyError{Cause: limiter.ErrPeerSilent}}, voids: 1, inDoubt: true},
		"failing disk":        {answers: failing, voids: 1, inDoubt: true},
		"failing reset":       {op: limiter.Reset, answers: failing, inDoubt: true},
		"lost settlement":     {op: limiter.Settle, answers: []error{errLost, nil}, reuses: true},
	} {
		for entry, do := range entryPoints {
			t.Run(name+"/"+entry, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test.run(t, do) })
			})
		}
	}
}

func (test attemptCase) run(t *testing.T, do func(*fixture, Ask) error) {
	owner := &scriptedOwner{answers: test.answers}
	f := owner.fixture(t)
	err := do(f, f.durableAsk(test.op))
	if errors.Is(err, cluster.ErrMaybeApplied) != test.inDoubt || len(owner.seen) != len(test.answers) || len(owner.voids) != test.voids {
		t.Fatalf("%d attempts and %d voids, with error %v", len(owner.seen), len(owner.voids), err)
	}
	first := limiter.Ticket{Slot: owner.seen[0].Stamp.Ticket.Slot, Number: 1}
	for _, call := range slices.Concat(owner.seen, owner.voids) {
		if call.Stamp.Ticket != first {
			t.Errorf("operation %d has ticket %v, want %v", call.Op, call.Stamp.Ticket, first)
		}
	}
	if err := do(f, f.durableAsk(test.op)); err != nil {
		t.Fatal(err)
	}
	next := owner.seen[len(test.answers)].Stamp.Ticket
	if next == first || (next.Slot == first.Slot) != test.reuses {
		t.Errorf("ticket %v follows %v", next, first)
	}
}

func TestDeniedTransactionIsVoided(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		owner := &scriptedOwner{answers: []error{nil, nil, errDeny}} // the hold, the charge and the confirmation
		f := owner.fixture(t)
		narrow := f.durableAsk(limiter.Take)
		broad, results := clustertest.Take(narrow.Call.Subject, clustertest.PerHour(100))
		f.router.DoAll(t.Context(), []Ask{narrow, {Call: broad, Results: results}}, func(int) { t.Error("the failure mode decided") })
		charge := owner.seen[1]
		if !hasTicket(charge) {
			t.Fatalf("the durable call was not the last: %+v", charge)
		}
		if len(owner.voids) != 1 || owner.voids[0].Op != limiter.Refund || owner.voids[0].Stamp.Ticket != charge.Stamp.Ticket {
			t.Errorf("the voids are %+v", owner.voids)
		}
	})
}
