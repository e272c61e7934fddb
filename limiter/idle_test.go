package limiter_test

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// useKept adds 1 to a key without an expiry, and returns the sum. Odd keys are values, and even
// keys plain counters.
func (v *valueTable) useKept(key uint64) (sum int64, err error) {
	results := make([]limiter.Result, 1)
	if key%2 == 0 {
		add := keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1, MaxLife: keyspace.Forever}
		call := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{Hi: key}, []keyspace.CounterOp{add})
		err = v.Do(v.now, &call, results)
		return call.Counter[0].Result.Value, err
	}
	add := valueFunc(func(value *keyspace.Value, _ time.Duration) bool {
		sum = value.Int + 1
		*value = intValue(sum)
		return true
	})
	program := &keyspace.Program{Keys: []uint64{key}, MaxLife: keyspace.Forever, Runner: add}
	err = v.Do(v.now, new(limiter.NewExecute(0, program)), results)
	return sum, err
}

func (v *valueTable) wantKept(want int64, keys ...uint64) {
	v.t.Helper()
	for _, key := range keys {
		if got, err := v.useKept(key); got != want || err != nil {
			v.t.Fatalf("key %d counts %d (%v), want %d", key, got, err, want)
		}
	}
}

// For two years, keys arrive that are never used again. They would fill the room several times.
func TestIdleKeysMakeRoom(t *testing.T) {
	const room = 1000
	owner := newValueTable(t, limiter.TableOptions{MaxKeys: 2 * room, Track: true})
	owner.ReserveForPolicies(true)
	replica := newValueTable(t, limiter.TableOptions{MaxKeys: room / 2, Closed: true})
	for day := range uint64(730) {
		owner.wantKept(1, 10+4*day, 11+4*day, 12+4*day, 13+4*day)
		if day%30 == 0 {
			owner.wantKept(int64(day/30+1), 0, 1)
		}
		now := owner.wait(24 * time.Hour).now
		owner.Sweep(now, math.MaxInt)
		owner.Changed(now, func(p int, state []byte) { testkit.Must(t, replica.Update(now, p, state)) })
		replica.Sweep(now, math.MaxInt)
		if owner.Len() > room*9/10 || replica.Len() != owner.Len() {
			t.Fatalf("on day %d, the owner has %d entries and the replica %d", day, owner.Len(), replica.Len())
		}
	}
}

func TestKeysWithoutAnExpiryOutlastYearsAndFloods(t *testing.T) {
	v := newValueTable(t, limiter.TableOptions{MaxKeys: 1000})
	v.wantKept(1, 0, 1)
	v.Sweep(v.wait(3*365*24*time.Hour).now, math.MaxInt)
	v.wantKept(2, 0, 1)

	expiring := keyspace.Value{Kind: keyspace.Integer, Expires: true, End: v.now.Wall/1e6 + keyspace.Forever}
	v.set(expiring).wait(23 * time.Hour)
	var err error
	for key := range uint64(1000) {
		_, err = v.useKept(100 + key)
	}
	if !errors.Is(err, limiter.ErrFull) {
		t.Fatalf("the last key of a flood: %v", err)
	}
	v.Sweep(v.now, math.MaxInt)
	v.wantKept(3, 0, 1)

	// A new key makes room for itself, without waiting for a sweep.
	v.wait(26*time.Hour).wantKept(1, 5000, 5001)
	v.want(expiring)
}
