package route

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// increment routes an addition of 1 to the member b, and returns its result.
func (f *fixture) increment() (keyspace.CounterResult, error) {
	ops := []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: 1}}
	call := limiter.NewUpdate(limiter.OriginRedis, clustertest.SubjectOf(f.t, f.view, "b"), ops)
	err := f.router.Do(f.t.Context(), &call, make([]limiter.Result, 1))
	return ops[0].Result, err
}

func TestLateResultOfAnUpdate(t *testing.T) {
	t.Parallel()
	want := keyspace.CounterResult{Applied: true, Existed: true, Before: 7, Value: 8, TTL: 60_000}
	for delay, inTime := range map[time.Duration]bool{10 * time.Millisecond: true, time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			b := &silentPeer{aliveUntil: time.Now().Add(time.Minute)}
			b.Answer = func(_ context.Context, _ time.Time, call *limiter.Call, _ []limiter.Result) error {
				late := &limiter.LateReplyError{Cause: limiter.ErrPeerSilent, Done: make(chan struct{}), Counter: slices.Clone(call.Counter)}
				time.AfterFunc(delay, func() {
					late.Counter[0].Result = want
					late.Finish([]limiter.Result{{Allowed: true}}, false)
				})
				return late
			}
			f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")

			got, err := f.increment()
			if answered := err == nil && got == want; answered != inTime {
				t.Errorf("reply after %v: got %+v, %v", delay, got, err)
			}
			time.Sleep(2 * time.Second)
			if undone := f.share.Status().Pending > 0; undone == inTime {
				t.Errorf("reply after %v: undone=%t", delay, undone)
			}
		})
	}
}

func TestUpdateCountsOnFromTheHoldersCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &clustertest.Peer{Answer: func(_ context.Context, _ time.Time, call *limiter.Call, _ []limiter.Result) error {
			if call.Purpose != limiter.ForEstimate {
				return &cluster.ElsewhereError{Holder: "b"}
			}
			call.Counter[0].Result = keyspace.CounterResult{Applied: true, Existed: true, Before: 7, Value: 7, TTL: 60_000}
			return nil
		}}
		f := newFixture(t, map[string]cluster.Peer{"b": b}, "a", "b")

		got, err := f.increment()
		if err != nil || got.Value != 8 {
			t.Errorf("got %+v, %v; want the value 8", got, err)
		}
	})
}
