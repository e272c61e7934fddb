package limiter_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// BenchmarkTakeAmong takes from n equally likely keys. pause-ms is the slowest call while the table
// grew to that size.
func BenchmarkTakeAmong(b *testing.B) {
	l := benchLimit(limiter.TokenBucket)
	for _, n := range []int{100_000, 10_000_000} {
		var table *limiter.Table
		var order []limiter.Subject
		var pause time.Duration
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			if table == nil {
				keys := subjects(n)
				table = limiter.NewTestTable(limiter.TableOptions{})
				order = accessOrder(func(r *rand.Rand) uint64 { return r.Uint64N(uint64(n)) }, keys)
				pause = longestInsert(b, table, l, keys)
			}
			benchTakes(b, table, l, order)
			b.ReportMetric(pause.Seconds()*1000, "pause-ms")
		})
	}
}

func longestInsert(b *testing.B, table *limiter.Table, l *limiter.Limit, keys []limiter.Subject) (longest time.Duration) {
	b.Helper()
	call := limiter.Call{Charges: []limiter.Charge{{Limit: l, Tag: l.Tag(), Cost: 1, Group: testGroup}}}
	results := make([]limiter.Result, 1)
	began := time.Now()
	last := time.Duration(0)
	for _, call.Subject = range keys {
		if err := table.Do(limiter.At(1_700_000_000_000_000_000), &call, results); err != nil {
			b.Fatal(err)
		}
		now := time.Since(began)
		longest = max(longest, now-last)
		last = now
	}
	return longest
}

// BenchmarkMemoryRead gives a lower bound for a take among a million keys: one dependent read in
// the same amount of memory.
func BenchmarkMemoryRead(b *testing.B) {
	lines := make([][8]int, manyKeys)
	order := rand.Perm(manyKeys)
	for i, at := range order {
		lines[at][0] = order[(i+1)%manyKeys]
	}
	at := 0
	for b.Loop() {
		at = lines[at][0]
	}
}
