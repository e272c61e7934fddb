package limiter_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const manyKeys = 1_000_000

// subjects returns n uniformly random fingerprints.
func subjects(n int) []limiter.Subject {
	random := rand.New(rand.NewPCG(1, 2))
	s := make([]limiter.Subject, n)
	for i := range s {
		s[i] = limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}
	}
	return s
}

// accessOrder returns a long sequence of keys, so that the timed loop need not choose them.
func accessOrder(next func(*rand.Rand) uint64, keys []limiter.Subject) []limiter.Subject {
	random := rand.New(rand.NewPCG(3, 4))
	s := make([]limiter.Subject, 1<<21)
	for i := range s {
		s[i] = keys[next(random)]
	}
	return s
}

func uniform(r *rand.Rand) uint64 { return r.Uint64N(manyKeys) }

func hot(*rand.Rand) uint64 { return 0 }

func zipf() func(*rand.Rand) uint64 {
	var z *rand.Zipf
	return func(r *rand.Rand) uint64 {
		if z == nil {
			z = rand.NewZipf(r, 1.1, 1, manyKeys-1)
		}
		return z.Uint64()
	}
}

func benchLimit(a limiter.Algorithm) *limiter.Limit {
	return &limiter.Limit{Name: "bench", Algorithm: a, Count: 1000, Period: time.Minute}
}

// benchTakes runs takes on all processors. Each goroutine starts at a different offset in order,
// and advances its clock by 100 ns per call.
func benchTakes(b *testing.B, table *limiter.Table, l *limiter.Limit, order []limiter.Subject) {
	b.Helper()
	var starts, ticks atomic.Int64
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		at := int(starts.Add(1)) * len(order) / 7 % len(order)
		now := ticks.Load()
		call := limiter.Call{Charges: []limiter.Charge{{Limit: l, Tag: l.Tag(), Cost: 1, Group: testGroup}}}
		results := make([]limiter.Result, 1)
		for pb.Next() {
			call.Subject = order[at]
			at++
			if at == len(order) {
				at = 0
			}
			now += 100
			if err := table.Do(limiter.At(1_700_000_000_000_000_000+now), &call, results); err != nil {
				b.Error(err)
			}
		}
	})
}

func BenchmarkTakeHot(b *testing.B) {
	for _, a := range rateAlgorithms {
		b.Run(a.String(), func(b *testing.B) {
			benchTakes(b, limiter.NewTestTable(limiter.TableOptions{}), benchLimit(a), subjects(1))
		})
	}
}

// BenchmarkTakeFew uses a set of keys that fits in the CPU caches.
func BenchmarkTakeFew(b *testing.B) {
	benchTakes(b, limiter.NewTestTable(limiter.TableOptions{}), benchLimit(limiter.TokenBucket), subjects(1000))
}

func BenchmarkTakeMillion(b *testing.B) {
	keys := subjects(manyKeys)
	for name, next := range map[string]func(*rand.Rand) uint64{"uniform": uniform, "zipf": zipf(), "hot": hot} {
		order := accessOrder(next, keys)
		b.Run(name, func(b *testing.B) {
			table := limiter.NewTestTable(limiter.TableOptions{})
			fill(b, table, benchLimit(limiter.TokenBucket), keys)
			benchTakes(b, table, benchLimit(limiter.TokenBucket), order)
		})
	}
}

// BenchmarkTakeAhead measures a take that prefetches later keys, as in a batch.
func BenchmarkTakeAhead(b *testing.B) {
	l := benchLimit(limiter.TokenBucket)
	for _, n := range []uint64{100_000, manyKeys, 10_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			table := limiter.NewTestTable(limiter.TableOptions{})
			keys := subjects(int(n))
			fill(b, table, l, keys)
			order := accessOrder(func(r *rand.Rand) uint64 { return r.Uint64N(n) }, keys)
			call := callOf(limiter.Take, testSubject, l, 1)
			results := make([]limiter.Result, 1)
			last := len(order) - 1 // a mask: the length is a power of two
			for i := 0; b.Loop(); i++ {
				table.Prefetch(order[(i+limiter.PrefetchDistance)&last], call.Charges[0].Tag)
				call.Subject = order[i&last]
				if err := table.Do(limiter.At(1_700_000_000_000_000_000+100*int64(i)), call, results); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkHarness measures the loop overhead of the other benchmarks.
func BenchmarkHarness(b *testing.B) {
	order := accessOrder(uniform, subjects(manyKeys))
	var sum uint64
	at := 0
	now := int64(0)
	for b.Loop() {
		subject := order[at]
		at++
		if at == len(order) {
			at = 0
		}
		now += 100
		sum += subject.Lo + uint64(limiter.At(now).Wall)
	}
	_ = sum
}

// BenchmarkGrow inserts a million keys into an empty table.
func BenchmarkGrow(b *testing.B) {
	keys := subjects(manyKeys)
	l := benchLimit(limiter.TokenBucket)
	for b.Loop() {
		before := liveHeap()
		start := time.Now()
		table := limiter.NewTestTable(limiter.TableOptions{})
		fill(b, table, l, keys)
		b.ReportMetric(float64(time.Since(start).Nanoseconds())/manyKeys, "ns/key")
		b.ReportMetric(float64(liveHeap()-before)/manyKeys, "bytes/key")
		runtime.KeepAlive(table)
	}
}

func fill(b *testing.B, table *limiter.Table, l *limiter.Limit, keys []limiter.Subject) {
	b.Helper()
	call := limiter.Call{Charges: []limiter.Charge{{Limit: l, Tag: l.Tag(), Cost: 1, Group: testGroup}}}
	results := make([]limiter.Result, 1)
	for _, key := range keys {
		call.Subject = key
		if err := table.Do(limiter.At(1_700_000_000_000_000_000), &call, results); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkSweep scans a million live counters.
func BenchmarkSweep(b *testing.B) {
	table := limiter.NewTestTable(limiter.TableOptions{})
	fill(b, table, benchLimit(limiter.TokenBucket), subjects(manyKeys))
	for b.Loop() {
		table.Sweep(limiter.At(1_700_000_000_000_000_000), 1<<30)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/manyKeys, "ns/key")
}

// BenchmarkHold measures a hold with its confirmation or cancellation, and a take while holds are
// open.
func BenchmarkHold(b *testing.B) {
	l := &limiter.Limit{Name: "bench", Algorithm: limiter.TokenBucket, Count: limiter.MaxCount, Period: time.Hour}
	results := make([]limiter.Result, 1)
	for _, end := range []limiter.Op{limiter.Confirm, limiter.Cancel} {
		b.Run(map[limiter.Op]string{limiter.Confirm: "confirm", limiter.Cancel: "cancel"}[end], func(b *testing.B) {
			table := newTable()
			call := callOf(limiter.Hold, testSubject, l, 1)
			b.ReportAllocs()
			for b.Loop() {
				call.Op = limiter.Hold
				call.Lapse = sec
				call.Hold.Lo++
				do(b, table, epoch, call)
				call.Op = end
				do(b, table, epoch, call)
			}
		})
	}
	for _, open := range []uint64{1, 10, 100} {
		b.Run(fmt.Sprint("take beside ", open), func(b *testing.B) {
			table := newTable()
			call := callOf(limiter.Hold, testSubject, l, 1)
			for i := range open {
				call.Hold.Lo = i + 1
				call.Lapse = sec
				do(b, table, epoch, call)
			}
			call.Op = limiter.Take
			b.ReportAllocs()
			for b.Loop() {
				if err := table.Do(limiter.At(epoch), call, results); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkCooldown measures takes of a limit with a cooldown: admitted, denied, and denied with an
// extension.
func BenchmarkCooldown(b *testing.B) {
	for name, c := range map[string]struct {
		count  int64
		extend bool
	}{"admitted": {count: limiter.MaxCount}, "denied": {count: 1}, "extended": {count: 1, extend: true}} {
		b.Run(name, func(b *testing.B) {
			l := &limiter.Limit{Name: "bench", Algorithm: limiter.TokenBucket, Count: c.count, Period: time.Hour}
			table := newTable()
			call := callOf(limiter.Take, testSubject, l, 1)
			call.Charges[0].Cooldown = time.Hour
			call.Charges[0].Extend = c.extend
			results := make([]limiter.Result, 1)
			b.ReportAllocs()
			for b.Loop() {
				if err := table.Do(limiter.At(epoch), call, results); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkRenew renews the lease that expires first, so it is found immediately and moved to the
// end.
func BenchmarkRenew(b *testing.B) {
	for _, holders := range []int{1, 100, limiter.MaxHolders} {
		b.Run(strconv.Itoa(holders), func(b *testing.B) {
			table := newTable()
			l := concurrencyLimit(limiter.MaxHolders)
			call := leaseCall(limiter.Acquire, 1, l)
			results := make([]limiter.Result, 1)
			ask := func(op limiter.Op, i int) {
				call.Op = op
				call.Lease.Lo = uint64(i + 1)
				if err := table.Do(limiter.At(epoch), call, results); err != nil || !results[0].Allowed {
					b.Fatal(results[0], err)
				}
			}
			for i := range holders {
				ask(limiter.Acquire, i)
			}
			for i := 0; b.Loop(); i++ {
				ask(limiter.Renew, i%holders)
			}
		})
	}
}

// BenchmarkSettle measures a take and its settlement while the counter has other open charges.
func BenchmarkSettle(b *testing.B) {
	l := &limiter.Limit{Name: "bench", Algorithm: limiter.FixedWindow, Count: limiter.MaxCount, Period: time.Hour}
	results := make([]limiter.Result, 1)
	for _, open := range []uint64{0, 100, 4000} {
		b.Run(fmt.Sprint("beside ", open), func(b *testing.B) {
			table := newTable()
			call := withReceipt(l, 0, 10)
			for call.Receipt.Lo < open {
				call.Receipt.Lo++
				do(b, table, epoch, call)
			}
			settle := settlementOf(call, 3)
			b.ReportAllocs()
			for b.Loop() {
				call.Receipt.Lo++
				settle.Receipt = call.Receipt
				for _, c := range []*limiter.Call{call, settle} {
					if err := table.Do(limiter.At(epoch), c, results); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
