package transport

import (
	"math"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

func sampleUpdate() *limiter.Call {
	c := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{Hi: 1, Lo: 2}, []keyspace.CounterOp{
		{Kind: keyspace.OpAdd, Flags: keyspace.Bounded | keyspace.IfNoExpiry, Value: -3, Min: math.MinInt64, Max: math.MaxInt64,
			Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: -5}, MaxLife: 7},
		{Kind: keyspace.OpGet},
	})
	c.Purpose = limiter.ForReconcile
	c.Number = limiter.BatchNumber{Sequence: math.MaxUint64, Place: 9}
	return &c
}

func TestUpdateOnTheWire(t *testing.T) {
	t.Parallel()
	want := sampleUpdate()
	body, err := encodeCall(nil, want)
	var space callBuffer
	if err != nil || !space.decode(body, new(limiter.LimitReader)) || !sameCall(want, &space.call) || space.call.Purpose != want.Purpose {
		t.Fatalf("%+v became %+v: %v", want, space.call, err)
	}
	for n := range len(body) - 1 { // the last byte is the optional purpose
		if space.decode(body[:n], new(limiter.LimitReader)) {
			t.Errorf("accepted the first %d of %d bytes", n, len(body))
		}
	}
	if !space.decode(encoded(t, call(1, 2)), new(limiter.LimitReader)) || space.call.Counter != nil || !space.call.Number.IsZero() {
		t.Errorf("the next call is %+v", space.call)
	}
	want.Counter[1].Kind = keyspace.OpMerge + 1
	body, _ = encodeCall(nil, want)
	if space.decode(body, new(limiter.LimitReader)) {
		t.Error("accepted an unknown operation")
	}
}

func TestUpdateInEveryProtocol(t *testing.T) {
	t.Parallel()
	want := keyspace.CounterResult{Applied: true, Existed: true, Before: math.MinInt64, Value: -1, TTL: keyspace.NoExpiry}
	answer := handlerFunc(func(call *limiter.Call, _ []limiter.Result) Code {
		call.Counter[1].Result = want
		return CodeOK
	})
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		_, c := pair(t, ServerOptions{Handler: answer}, oldPeer(latest))
		results := make([]limiter.Result, 2)
		update := sampleUpdate()
		err := c.Do(t.Context(), time.Now().Add(time.Minute), update, results)
		if err != nil || update.Counter[1].Result != want {
			t.Errorf("protocol %d: %+v, %v", latest, update.Counter[1].Result, err)
		}
	}
}
