package route

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// fixture is a router of node "a" whose view the test sets.
type fixture struct {
	t        *testing.T
	view     *cluster.View
	router   *Router
	owner    *ringOwner
	share    *share.Share
	observed map[cluster.Forwarded]int
}

func newFixture(t *testing.T, peers map[string]cluster.Peer, ids ...string) *fixture {
	t.Helper()
	f := &fixture{t: t, observed: map[cluster.Forwarded]int{}}
	clock := cluster.NewClock()
	var counting sync.Mutex
	view := func() *cluster.View { return f.view }
	f.view = clustertest.View(t, peers, ids...)
	f.owner = &ringOwner{view: view, table: limiter.NewNodeTable(limiter.TableOptions{}), clock: clock}
	f.share = share.NewShare(limiter.NewNodeTable(limiter.TableOptions{}), clock, view)
	f.router = New(Options{
		View: view, Local: f.owner, Locator: f.owner, Share: f.share, Clock: clock, Deadline: 50 * time.Millisecond,
		Observe: func(o cluster.Forwarded) {
			counting.Lock()
			defer counting.Unlock()
			f.observed[o]++
		},
	})
	return f
}

func TestOwnCallsNeedNoPeer(t *testing.T) {
	t.Parallel()
	f := newFixture(t, nil, "a", "b")
	call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "a"), clustertest.PerHour(1))
	for i, allowed := range []bool{true, false} {
		if err := f.router.Do(t.Context(), call, results); err != nil {
			t.Fatal(err)
		}
		if results[0].Allowed != allowed || results[0].Source != limiter.SourceOwner {
			t.Errorf("call %d: %+v", i, results[0])
		}
	}
}

func TestForwardReachesTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &clustertest.Peer{Answer: func(_ context.Context, _ time.Time, _ *limiter.Call, results []limiter.Result) error {
			results[0] = limiter.Result{Allowed: true, Remaining: 7}
			return nil
		}}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		if err := f.router.Do(t.Context(), call, results); err != nil {
			t.Fatal(err)
		}
		if results[0].Remaining != 7 || f.observed[cluster.ForwardOK] != 1 {
			t.Errorf("results %+v, observed %v", results, f.observed)
		}
	})
}

// A stale view costs one redirect, and never a second charge.
func TestStaleViewIsFollowedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f *fixture
		c := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error { return nil }}
		b := &clustertest.Peer{}
		peers := map[string]cluster.Peer{"b": b, "c": c}
		f = newFixture(t, peers, "a", "b")
		newer := clustertest.View(t, peers, "a", "b", "c")
		var subject limiter.Subject
		for i := uint64(1); ; i++ {
			subject = limiter.Subject{Lo: i}
			if f.view.OwnerID(subject) == "b" && newer.OwnerID(subject) == "c" {
				break
			}
		}
		b.Answer = func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			f.view = newer
			return &cluster.ElsewhereError{}
		}
		call, results := clustertest.Take(subject, clustertest.PerHour(1))
		if err := f.router.Do(t.Context(), call, results); err != nil {
			t.Fatal(err)
		}
		if b.Calls != 1 || c.Calls != 1 || f.observed[cluster.ForwardRedirected] != 1 {
			t.Errorf("b was asked %d times, c %d times; %v", b.Calls, c.Calls, f.observed)
		}
	})
}

func TestRedirectLeadsToTheNamedMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			return &cluster.ElsewhereError{Holder: "c"}
		}}
		c := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error { return nil }}
		f := newFixture(t, map[string]cluster.Peer{"b": b, "c": c}, "a", "b", "c")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		err := f.router.Do(t.Context(), call, results)
		if err != nil || b.Calls != 1 || c.Calls != 1 {
			t.Errorf("b was asked %d times, c %d times; %v", b.Calls, c.Calls, err)
		}
	})
}

// If the other node has the stale view, it is retried after a pause in which the placements
// can be exchanged.
func TestOwnerWithStaleViewIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &clustertest.Peer{}
		b.Answer = func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			if b.Calls < 3 {
				return &cluster.ElsewhereError{}
			}
			return nil
		}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		began := time.Now()
		if err := f.router.Do(t.Context(), call, results); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took != 3*time.Millisecond {
			t.Errorf("it took %v, want 1 ms and 2 ms between three attempts", took)
		}
	})
}

// Disagreement that lasts ends at the deadline.
func TestOwnersThatNeverAgree(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		answer time.Duration // each
		asked  int
	}{{0, 9}, {20 * time.Millisecond, 3}} {
		synctest.Test(t, func(t *testing.T) {
			b := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
				time.Sleep(row.answer)
				return &cluster.ElsewhereError{}
			}}
			f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
			call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
			began := time.Now()
			err := f.router.Do(t.Context(), call, results)
			if !errors.Is(err, cluster.ErrUnreachable) || b.Calls != row.asked {
				t.Errorf("asked %d times, want %d: %v", b.Calls, row.asked, err)
			}
			if took := time.Since(began); took > 65*time.Millisecond {
				t.Errorf("it took %v", took)
			}
		})
	}
}

func TestRedirectToItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f *fixture
		b := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			f.view = clustertest.View(t, nil, "a")
			return &cluster.ElsewhereError{Holder: "a"}
		}}
		f = newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		if err := f.router.Do(t.Context(), call, results); err != nil || !results[0].Allowed {
			t.Errorf("%v, %+v", err, results)
		}
	})
}

func TestRedirectLoopIsBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f *fixture
		b := &clustertest.Peer{}
		peers := map[string]cluster.Peer{"b": b}
		b.Answer = func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			f.view = clustertest.View(t, peers, "a", "b") // newer, and no wiser
			return &cluster.ElsewhereError{}
		}
		f = newFixture(t, peers, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		err := f.router.Do(t.Context(), call, results)
		if !errors.Is(err, cluster.ErrUnreachable) || !cluster.IsElsewhere(err) {
			t.Errorf("error %v", err)
		}
		if b.Calls < 2 || b.Calls > 9 {
			t.Errorf("b was asked %d times", b.Calls)
		}
	})
}

// A handoff on a busy machine can take longer than any number of attempts. A call
// waits for it as long as its deadline allows.
func TestSlowHandoffIsAwaitedUntilTheDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		arrives := time.Now().Add(time.Second)
		b := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			return &cluster.ElsewhereError{Holder: "c"}
		}}
		c := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			if time.Now().Before(arrives) {
				return &cluster.ElsewhereError{Holder: "b"}
			}
			return nil
		}}
		f := newFixture(t, map[string]cluster.Peer{"b": b, "c": c}, "a", "b", "c")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		if err := f.router.DoBy(t.Context(), time.Now().Add(5*time.Second), call, results); err != nil {
			t.Error(err)
		}
	})
}

func TestUnreachableOwner(t *testing.T) {
	t.Parallel()
	broken := errors.New("broken")
	for _, row := range []struct {
		name  string
		peer  cluster.Peer
		ids   []string
		asked string
		cause error
	}{
		{"session down", &clustertest.Peer{Down: true}, []string{"a", "b"}, "b", cluster.ErrNoSession},
		{"not in gossip", nil, []string{"a", "b"}, "b", cluster.ErrNoSession},
		{"breaks", &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error { return broken }}, []string{"a", "b"}, "b", broken},
		{"no owner at all", nil, nil, "", cluster.ErrNoOwner},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				peers := map[string]cluster.Peer{}
				if row.peer != nil {
					peers["b"] = row.peer
				}
				f := newFixture(t, peers, row.ids...)
				call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, row.asked), clustertest.PerHour(1))
				err := f.router.Do(t.Context(), call, results)
				unreachable, ok := errors.AsType[*cluster.UnreachableError](err)
				if !ok || unreachable.Member != row.asked || !errors.Is(err, row.cause) || !errors.Is(err, cluster.ErrUnreachable) {
					t.Errorf("error %v", err)
				}
				if f.observed[cluster.ForwardUnreachable] != 1 {
					t.Errorf("observed %v", f.observed)
				}
			})
		})
	}
}

// A canceled call does not count as an unreachable owner.
func TestCancelledForward(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		b := &clustertest.Peer{Answer: func(ctx context.Context, _ time.Time, _ *limiter.Call, _ []limiter.Result) error {
			cancel()
			return ctx.Err()
		}}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		err := f.router.Do(ctx, call, results)
		if !errors.Is(err, cluster.ErrUnreachable) || !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		if f.observed[cluster.ForwardCancelled] != 1 || f.observed[cluster.ForwardUnreachable] != 0 {
			t.Errorf("observed %v", f.observed)
		}
	})
}

func TestFullOwnerIsNotUnreachable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error { return limiter.ErrFull }}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		if err := f.router.Do(t.Context(), call, results); !errors.Is(err, limiter.ErrFull) || errors.Is(err, cluster.ErrUnreachable) {
			t.Errorf("error %v", err)
		}
	})
}

// An owner refuses a call for another member's partition, and charges nothing.
func TestOwnerNeverForwards(t *testing.T) {
	t.Parallel()
	b := &clustertest.Peer{}
	f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
	call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
	if _, err := f.owner.Do(call, results); !cluster.IsElsewhere(err) || b.Calls != 0 {
		t.Errorf("error %v, b asked %d times", err, b.Calls)
	}
}

func TestForwardIsGivenTheDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var got time.Duration
		b := &clustertest.Peer{Answer: func(_ context.Context, deadline time.Time, _ *limiter.Call, _ []limiter.Result) error {
			got = time.Until(deadline)
			return nil
		}}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(1))
		if err := f.router.Do(t.Context(), call, results); err != nil || got != 50*time.Millisecond {
			t.Errorf("error %v, time left %v", err, got)
		}
	})
}
