package limiter_test

import (
	"strconv"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// BenchmarkHandover moves one of 4,093 partitions of a million keys.
func BenchmarkHandover(b *testing.B) {
	const partitions = 4093
	options := limiter.TableOptions{Partitions: partitions}
	table := limiter.NewTestTable(options)
	fill(b, table, benchLimit(limiter.TokenBucket), subjects(manyKeys))
	now := limiter.At(1_700_000_000_000_000_000)
	b.ReportAllocs()
	for i, size := 0, 0; b.Loop(); i++ {
		state := table.Withdraw(now, i%partitions)
		if err := table.Deposit(now, i%partitions, state); err != nil {
			b.Fatal(err)
		}
		size += len(state)
		b.ReportMetric(float64(size)/float64(i+1), "bytes/state")
	}
}

// BenchmarkChanged collects changes after no takes and after 1,000. The time includes the takes.
func BenchmarkChanged(b *testing.B) {
	keys := subjects(100_000)
	limit := benchLimit(limiter.TokenBucket)
	for _, takes := range []int{0, 1000} {
		b.Run(strconv.Itoa(takes), func(b *testing.B) {
			table := limiter.NewTestTable(limiter.TableOptions{Track: true})
			fill(b, table, limit, keys)
			now := limiter.At(1_700_000_000_000_000_000)
			size := 0
			table.Changed(now, nil)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if takes > 0 {
					at := i * takes % len(keys)
					fill(b, table, limit, keys[at:at+takes])
				}
				table.Changed(now, func(_ int, state []byte) { size += len(state) })
			}
			b.ReportMetric(float64(size)/float64(b.N), "bytes/op")
		})
	}
}

// BenchmarkTakeTracked measures a take of a hot key with change tracking on.
func BenchmarkTakeTracked(b *testing.B) {
	benchTakes(b, limiter.NewTestTable(limiter.TableOptions{Track: true}), benchLimit(limiter.TokenBucket), subjects(1))
}
