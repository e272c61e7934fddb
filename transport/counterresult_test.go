package transport

import (
	"bytes"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

func TestCounterResultsKeepTheirReleasedEncoding(t *testing.T) {
	t.Parallel()
	for result, want := range map[keyspace.CounterResult][]byte{
		{Applied: true, Existed: true, Before: 5, Value: 6, TTL: 7}: {1, 4, 5, 6, 0, 2, 14, 0},
		{TTL: keyspace.MissingCounter}:                              {0, 4, 0, 0, 0, 0, 3, 0},
		{NeedsProgram: true}:                                        {2, 4, 0, 0, 0, 0, 0, 0},
	} {
		decided := limiter.Result{Allowed: true, Source: limiter.SourceStandby}
		results := []limiter.Result{decided}
		packCounterResults(Verdict{}, []keyspace.CounterOp{{Result: result}}, results)
		if got := appendResult(nil, &results[0]); !bytes.Equal(got, want) {
			t.Errorf("%+v is encoded as %v, want %v", result, got, want)
		}

		ops := make([]keyspace.CounterOp, 1)
		unpackCounterResults(ops, results)
		if ops[0].Result != result || results[0] != decided {
			t.Errorf("%+v became %+v and %+v", result, ops[0].Result, results[0])
		}
	}
}

// slowEcho is a Handler that answers an Update with the value of its operation, after 50 ms.
type slowEcho struct{}

func (slowEcho) Handle(call *limiter.Call, _ []limiter.Result) Verdict {
	op := &call.Counter[0]
	return Verdict{Later: func(time.Duration) Verdict {
		time.Sleep(50 * time.Millisecond)
		op.Result.Value = op.Value
		return Verdict{}
	}}
}

func startSlowEcho(t *testing.T, patience time.Duration) *Client {
	m := newMemory()
	startServer(t, ServerOptions{Listener: m, Handler: slowEcho{}})
	c := startClient(t, ClientOptions{DialContext: m.dial, Patience: patience})
	synctest.Wait()
	return c
}

func sendAdd(t *testing.T, c *Client, value int64, within time.Duration) (*keyspace.CounterOp, error) {
	ops := []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: value}}
	update := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{}, ops)
	err := c.Do(t.Context(), time.Now().Add(within), &update, make([]limiter.Result, 1))
	return &ops[0], err
}

func TestDeferredUpdatesKeepTheirOwnOperations(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startSlowEcho(t, 0)
		var callers sync.WaitGroup
		for value := range int64(10) {
			callers.Go(func() {
				op, err := sendAdd(t, c, value, time.Second)
				if err != nil || op.Result.Value != value {
					t.Errorf("call %d got %+v, %v", value, op.Result, err)
				}
			})
		}
		callers.Wait()
	})
}

func TestLateReplyLeavesTheCallersOperationsAlone(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, patience := range []time.Duration{0, time.Second} {
			c := startSlowEcho(t, patience)
			op, err := sendAdd(t, c, 7, 10*time.Millisecond)
			time.Sleep(time.Second)
			if err == nil || op.Result != (keyspace.CounterResult{}) {
				t.Errorf("patience %v: the caller has %+v, %v", patience, op.Result, err)
			}
			if patience == 0 {
				continue
			}

			late, isLate := errors.AsType[*limiter.LateReplyError](err)
			if !isLate {
				t.Fatalf("got %v, want a late call", err)
			}
			<-late.Done
			if got := late.Counter[0].Result; got.Value != 7 {
				t.Errorf("the late result is %+v, want the value 7", got)
			}
		}
	})
}
