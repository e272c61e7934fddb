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
	table := limiter.NewTable(options)
	fill(b, table, limitOf(limiter.TokenBucket), subjects(manyKeys))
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

// BenchmarkChanged asks a table for its changes: none, and those of 1,000 takes,
// which are part of the time.
func BenchmarkChanged(b *testing.B) {
	keys, limit := subjects(100_000), limitOf(limiter.TokenBucket)
	for _, takes := range []int{0, 1000} {
		b.Run(strconv.Itoa(takes), func(b *testing.B) {
			table := limiter.NewTable(limiter.TableOptions{Track: true})
			fill(b, table, limit, keys)
			now, size := limiter.At(1_700_000_000_000_000_000), 0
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

// BenchmarkTakeTracked is a take of a hot key whose changes are noted.
func BenchmarkTakeTracked(b *testing.B) {
	takes(b, limiter.NewTable(limiter.TableOptions{Track: true}), limitOf(limiter.TokenBucket), subjects(1))
}
