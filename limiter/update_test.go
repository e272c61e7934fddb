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

var (
	counterNow = limiter.At(1_800_000_000e9)
	counterKey = limiter.Subject{Hi: 1, Lo: 2}
)

func counterTable(ops ...keyspace.CounterOp) *limiter.Table {
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: 1, MaxKeys: 1})
	call := limiter.NewUpdate(limiter.OriginRedis, counterKey, ops)
	if len(ops) > 0 && table.Do(counterNow, &call, make([]limiter.Result, len(ops))) != nil {
		return nil
	}
	return table
}

func readCounter(t *testing.T, table *limiter.Table, now limiter.Instant) keyspace.CounterResult {
	t.Helper()
	results := make([]limiter.Result, 1)
	call := limiter.NewGet(counterKey, limiter.ForCheck)
	testkit.Must(t, table.Do(now, call, results))
	return call.Counter[0].Result
}

// setCounter returns a Set operation. ttl is in milliseconds, or keyspace.NoExpiry.
func setCounter(value, ttl int64) keyspace.CounterOp {
	op := keyspace.CounterOp{Kind: keyspace.OpSet, Value: value}
	if ttl != keyspace.NoExpiry {
		op.Expiry = keyspace.Expiry{When: keyspace.ExpireAfter, Millis: ttl}
	}
	return op
}

func TestPlainCountersAreHandedOverWhole(t *testing.T) {
	t.Parallel()
	for _, value := range []int64{0, 1, -1, 1 << 32, -1 << 32, math.MaxInt64, math.MinInt64} {
		for _, ttl := range []int64{keyspace.NoExpiry, 1, 1e13, keyspace.MaxExpiry - counterNow.Wall/1e6} {
			next := counterTable()
			testkit.Must(t, next.Deposit(counterNow, 0, counterTable(setCounter(value, ttl)).Withdraw(counterNow, 0)))
			if r := readCounter(t, next, counterNow); !r.Existed || r.Value != value || r.TTL != ttl {
				t.Errorf("%d for %d ms became %+v", value, ttl, r)
			}
		}
	}
}

func TestMergingPlainCounters(t *testing.T) {
	t.Parallel()
	later := limiter.At(counterNow.Wall + int64(100*time.Millisecond))
	for name, c := range map[string][2]keyspace.CounterOp{ // the first must win
		"the higher value":   {setCounter(3, 500), setCounter(-4, 500)},
		"the fuller window":  {setCounter(50, 500), setCounter(1, 900)},
		"one that exists":    {setCounter(1, 900), setCounter(50, 100)},
		"one with an expiry": {setCounter(1, 500), setCounter(50, keyspace.NoExpiry)},
	} {
		for i := range c {
			table := counterTable(c[i])
			testkit.Must(t, table.Deposit(later, 0, counterTable(c[1-i]).Withdraw(counterNow, 0)))
			if got := readCounter(t, table, later).Value; got != c[0].Value {
				t.Errorf("%s: got %d", name, got)
			}
		}
	}
}

func TestPlainCountersCountTowardMaxKeys(t *testing.T) {
	t.Parallel()
	table := counterTable(setCounter(1, 1000))
	results := make([]limiter.Result, 1)
	other := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{Hi: 3, Lo: 4}, []keyspace.CounterOp{setCounter(1, 1000)})
	if err := table.Do(counterNow, &other, results); !errors.Is(err, limiter.ErrFull) {
		t.Errorf("a second counter in a table of one: %v", err)
	}
	if err := table.Do(limiter.At(counterNow.Wall+int64(10*time.Second)), &other, results); err != nil || table.Len() != 1 {
		t.Errorf("after the first has expired: %v, %d counters", err, table.Len())
	}
}

func TestANumberedUpdateIsAppliedOnce(t *testing.T) {
	t.Parallel()
	table := counterTable()
	call := limiter.NewUpdate(limiter.OriginRedis, counterKey, []keyspace.CounterOp{{Kind: keyspace.OpMerge, Value: 5}})
	call.Purpose = limiter.ForReconcile
	for _, number := range []uint64{64, 64, 65, 128, 64} {
		call.Number = limiter.BatchNumber{Sequence: 7, Batch: number / limiter.BatchPlaces, Place: number % limiter.BatchPlaces}
		testkit.Must(t, table.Do(counterNow, &call, make([]limiter.Result, 1)))
	}
	if got := readCounter(t, table, counterNow).Value; got != 15 {
		t.Errorf("three different calls added %d", got)
	}
}
