package limiter_test

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// epoch is the default start time of tests, in Unix ns.
const epoch = int64(1_588_159_072_000_000_000)

var testSubject = limiter.Subject{Hi: 1, Lo: 2}

// testGroup stands for the group that a node gives each charge.
const testGroup = 1

// callOf returns a call with one charge.
func callOf(op limiter.Op, subject limiter.Subject, l *limiter.Limit, cost int64) *limiter.Call {
	return &limiter.Call{Op: op, Subject: subject, Charges: []limiter.Charge{{Limit: l, Tag: l.Tag(), Cost: cost, Group: testGroup}}}
}

// do decides a call at the given Unix ns and returns its first result.
func do(t testing.TB, table *limiter.Table, at int64, call *limiter.Call) limiter.Result {
	t.Helper()
	results := make([]limiter.Result, len(call.Charges))
	if err := table.Do(limiter.At(at), call, results); err != nil {
		t.Fatal(err)
	}
	return results[0]
}

// take charges cost at epoch + after.
func take(t testing.TB, table *limiter.Table, l *limiter.Limit, after time.Duration, cost int64) limiter.Result {
	t.Helper()
	return do(t, table, epoch+int64(after), callOf(limiter.Take, testSubject, l, cost))
}

func newTable() *limiter.Table { return limiter.NewTestTable(limiter.TableOptions{}) }

// rateAlgorithms lists the algorithms that a take charges: all but Concurrency.
var rateAlgorithms = slices.DeleteFunc(limiter.Algorithms(), func(a limiter.Algorithm) bool { return a == limiter.Concurrency })

// withReceipt returns a take of the estimate with the given receipt number.
func withReceipt(l *limiter.Limit, receipt int, estimate int64) *limiter.Call {
	call := callOf(limiter.Take, testSubject, l, estimate)
	call.Receipt = limiter.ReceiptID{Hi: 1 << 40, Lo: uint64(receipt)}
	return call
}

// settlementOf returns the call that settles a take at its actual cost.
func settlementOf(take *limiter.Call, actual int64) *limiter.Call {
	call := callOf(limiter.Settle, take.Subject, take.Charges[0].Limit, actual)
	call.Receipt = take.Receipt
	call.Charged = take.Charges[0].Cost
	return call
}

func subject(i int) limiter.Subject { return limiter.Subject{Hi: uint64(i), Lo: uint64(i) * 3} }

// burstOf returns the Burst that gives a bucket a capacity of waiting + 1, or 0 for other algorithms.
func burstOf(a limiter.Algorithm, waiting int64) int64 {
	switch a {
	case limiter.LeakyBucket:
		return waiting
	case limiter.TokenBucket:
		return waiting + 1
	default:
		return 0
	}
}

func perHour(count int64) *limiter.Limit {
	return &limiter.Limit{Name: "hour", Algorithm: limiter.TokenBucket, Count: count, Period: time.Hour}
}

// limitOf10 returns an hourly limit with a capacity of 10 in any algorithm.
func limitOf10(a limiter.Algorithm) *limiter.Limit {
	return &limiter.Limit{Name: "l", Algorithm: a, Count: 10, Period: time.Hour, Burst: burstOf(a, 9)}
}

// liveHeap returns the bytes in use after garbage collection.
func liveHeap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
