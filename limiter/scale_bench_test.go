package limiter_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// BenchmarkTakeAmong takes among so many keys, all equally likely. pause-ms is the longest
// that one call took while the table grew to that size.
func BenchmarkTakeAmong(b *testing.B) {
	l := limitOf(limiter.TokenBucket)
	for _, n := range []int{100_000, 10_000_000} {
		var table *limiter.Table
		var order []limiter.Subject
		var pause time.Duration
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			if table == nil {
				keys := subjects(n)
				table, order = limiter.NewTable(limiter.TableOptions{}), sequence(func(r *rand.Rand) uint64 { return r.Uint64N(uint64(n)) }, keys)
				pause = longestInsert(b, table, l, keys)
			}
			takes(b, table, l, order)
			b.ReportMetric(pause.Seconds()*1000, "pause-ms")
		})
	}
}

func longestInsert(b *testing.B, table *limiter.Table, l *limiter.Limit, keys []limiter.Subject) (longest time.Duration) {
	b.Helper()
	call, results := limiter.Call{Charges: []limiter.Charge{{Limit: l, Tag: l.Tag(), Cost: 1}}}, make([]limiter.Result, 1)
	began, last := time.Now(), time.Duration(0)
	for _, call.Subject = range keys {
		if err := table.Do(limiter.At(1_700_000_000_000_000_000), &call, results); err != nil {
			b.Fatal(err)
		}
		now := time.Since(began)
		longest, last = max(longest, now-last), now
	}
	return longest
}

// BenchmarkMemoryRead is the floor of a take among a million keys: one read, which has to
// wait for the one before, in as much memory as they fill.
func BenchmarkMemoryRead(b *testing.B) {
	lines, order := make([][8]int, manyKeys), rand.Perm(manyKeys)
	for i, at := range order {
		lines[at][0] = order[(i+1)%manyKeys]
	}
	at := 0
	for b.Loop() {
		at = lines[at][0]
	}
}
