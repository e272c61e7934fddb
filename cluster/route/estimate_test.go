package route

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// estimated is what the copies in these tests have left.
const estimated = 7

// shareLog is a Share that records the estimates that it is given.
type shareLog struct{ decided, learned [][]limiter.Result }

func (s *shareLog) DoFrom(_ *limiter.Call, _, left []limiter.Result) error {
	s.decided = append(s.decided, left)
	return nil
}

func (s *shareLog) Learn(_ *limiter.Call, left []limiter.Result) { s.learned = append(s.learned, left) }

func (*shareLog) HeardPool(*limiter.Call, []limiter.Result, int64) {}

func (*shareLog) Heard(*limiter.Call, []limiter.Result, int64, int64) {}

func (*shareLog) Denies(*limiter.Call, int64) bool { return false }

func (*shareLog) Updated(*limiter.Job) {}

// isEstimate reports whether the share was given exactly one estimate, from a copy.
func isEstimate(given [][]limiter.Result) bool {
	return len(given) == 1 && len(given[0]) == 1 && given[0][0].Remaining == estimated
}

// holder is a member with a copy that it may not decide.
func holder(name string) *clustertest.Peer {
	return &clustertest.Peer{Answer: func(_ context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
		switch {
		case !time.Now().Before(deadline):
			return context.DeadlineExceeded
		case call.Purpose != limiter.ForEstimate || call.Op != limiter.Peek:
			return &cluster.ElsewhereError{Holder: name}
		}
		results[0] = limiter.Result{Allowed: true, Remaining: estimated}
		return nil
	}}
}

// withStandby returns a router, and a call whose owner is b and whose standby is c.
func withStandby(t *testing.T, b, c cluster.Peer) (do func() error, call *limiter.Call, share *shareLog) {
	t.Helper()
	f := newFixture(t, map[string]cluster.Peer{"b": b, "c": c}, "a", "b", "c")
	share = new(shareLog)
	f.owner.standby = "c"
	f.router.share = share
	call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(100))
	return func() error { return f.router.Do(t.Context(), call, results) }, call, share
}

func TestShareStartsFromTheHoldersCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		do, _, share := withStandby(t, holder("b"), new(clustertest.Peer))
		if err := do(); err != nil || !isEstimate(share.decided) {
			t.Errorf("the share decided from %+v: %v", share.decided, err)
		}
	})
}

func TestHolderWithoutACopyIsUnreachable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &clustertest.Peer{Answer: func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
			return &cluster.ElsewhereError{Holder: "b"}
		}}
		do, _, share := withStandby(t, b, &clustertest.Peer{Down: true})
		if err := do(); !errors.Is(err, cluster.ErrUnreachable) || share.decided != nil || share.learned != nil {
			t.Errorf("%v; the share was given %+v", err, share)
		}
	})
}

func TestOnlyAvailableChecksAreEstimated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for name, change := range map[string]func(*limiter.Call){
			"conserved":   func(c *limiter.Call) { c.Conserve = true },
			"durable":     func(c *limiter.Call) { c.Charges[0].Limit.Durable = true },
			"reconciling": func(c *limiter.Call) { c.Purpose = limiter.ForReconcile },
		} {
			for _, down := range []bool{false, true} {
				b := holder("b")
				b.Down = down
				do, call, share := withStandby(t, b, holder("c"))
				change(call)
				if err := do(); !errors.Is(err, cluster.ErrUnreachable) || share.decided != nil || share.learned != nil {
					t.Errorf("%s, owner down %t: %v; the share was given %+v", name, down, err, share)
				}
			}
		}
	})
}

func TestStandbyIsConsultedWhenTheOwnerIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		do, _, share := withStandby(t, &clustertest.Peer{Down: true}, holder("c"))
		if err := do(); !errors.Is(err, cluster.ErrUnreachable) || !isEstimate(share.learned) || share.decided != nil {
			t.Errorf("%v; the share was given %+v", err, share)
		}
	})
}

// uncounted is a Peer that several goroutines may call.
type uncounted struct{ *clustertest.Peer }

func (p uncounted) Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	return p.Answer(ctx, deadline, call, results)
}

// After one missed deadline, calls that take half of theirs consult the standby meanwhile.
func TestSlowOwnerIsHedged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var takes time.Duration
		b := &clustertest.Peer{Answer: func(_ context.Context, deadline time.Time, _ *limiter.Call, _ []limiter.Result) error {
			time.Sleep(min(takes, time.Until(deadline)))
			if time.Now().Before(deadline) {
				return nil
			}
			return context.DeadlineExceeded
		}}
		do, _, share := withStandby(t, b, uncounted{holder("c")})
		for _, step := range []struct {
			what         string
			pause, takes time.Duration
			consulted    bool
		}{
			{"a slow answer", 0, 40 * time.Millisecond, false},
			{"the first missed deadline", 0, time.Second, false},
			{"the second", 0, time.Second, true},
			{"a quick answer", 0, 10 * time.Millisecond, false},
			{"a slow answer soon after", hedgeFor - time.Second, 40 * time.Millisecond, true},
			{"a slow answer long after", time.Second, 40 * time.Millisecond, false},
		} {
			time.Sleep(step.pause)
			takes = step.takes
			share.learned = nil
			start := time.Now()
			err := do()
			if took := time.Since(start); isEstimate(share.learned) != step.consulted || took != min(takes, 50*time.Millisecond) {
				t.Errorf("%s: learned %+v in %v: %v", step.what, share.learned, took, err)
			}
		}
	})
}

func (*shareLog) Undo(*limiter.Call, []limiter.Result, limiter.Instant) {}
