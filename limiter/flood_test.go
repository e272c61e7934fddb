package limiter_test

import (
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// A flood of new keys does not reset an abuser's counter, and causes almost no false denials.
//
// With E2E_LONG set, the test is 50 times as large and also checks memory.
//
// The fault to prevent: a flood of new keys evicted everybody's counters.
func TestFlood(t *testing.T) {
	scale := 50
	if os.Getenv("E2E_LONG") != "" {
		scale = 1
	}
	for _, a := range sketchable {
		t.Run(a.String(), func(t *testing.T) {
			f := newFlood(a, 50_000/scale)
			f.run(t, 100_000/scale)
			for name, w := range map[string]*tally{"new keys": &f.newKeys, "regulars": &f.regulars} {
				if w.denied > w.calls/1000 {
					t.Errorf("%d of %d calls of %s were denied", w.denied, w.calls, name)
				}
			}
			most := 10
			if a == limiter.TokenBucket || a == limiter.LeakyBucket {
				most += int(floodDuration / regularInterval)
			}
			for i := range f.abusers {
				if got := f.abusers[i].calls - f.abusers[i].denied; got > most {
					t.Errorf("abuser %d got %d, want at most %d", i, got, most)
				}
			}
			if scale == 1 && f.heap[1] > f.heap[0]+1<<20 {
				t.Errorf("the heap grew from %d to %d bytes", f.heap[0], f.heap[1])
			}
			t.Logf("new keys %v, regulars %v, abusers %v, heap %v", f.newKeys, f.regulars, f.abusers, f.heap)
		})
	}
}

// BenchmarkFlood compares the slowest takes in the flood of TestFlood with the median take.
func BenchmarkFlood(b *testing.B) {
	for _, a := range sketchable {
		b.Run(a.String(), func(b *testing.B) {
			var f *flood
			for b.Loop() {
				f = newFlood(a, 50_000)
				f.run(b, 100_000)
			}
			slices.Sort(f.latencies)
			median := f.latencies[len(f.latencies)/2]
			p999 := f.latencies[len(f.latencies)*999/1000]
			b.ReportMetric(float64(median), "p50-ns")
			b.ReportMetric(float64(p999)/float64(median), "p99.9/p50")
		})
	}
}

const (
	floodDuration   = 30 * time.Second
	regularInterval = 6 * time.Second // the shortest interval that the limit sustains
	minuteStart     = epoch - epoch%int64(time.Minute)
)

type flood struct {
	table *limiter.Table
	limit *limiter.Limit

	newKeys  tally    // keys that call once
	regulars tally    // keys that call at exactly the limit's rate
	abusers  [2]tally // keys far over the limit: one from the start, and one that arrives during the flood

	latencies []time.Duration
	heap      [2]uint64 // after a third, and at the end
}

// newFlood prepares a flood of a table that does not forget, and so uses sketches.
func newFlood(a limiter.Algorithm, maxKeys int) *flood {
	return &flood{
		table: limiter.NewTable(limiter.TableOptions{MaxKeys: maxKeys}),
		limit: &limiter.Limit{Algorithm: a, Count: 10, Period: time.Minute, Burst: burstOf(a, 9)},
	}
}

// tally counts the calls and denials of a group of keys.
type tally struct{ calls, denied int }

// take charges one unit at minuteStart + after, and records the outcome in w.
func (f *flood) take(t testing.TB, after time.Duration, s limiter.Subject, w *tally) {
	t.Helper()
	call := callOf(limiter.Take, s, f.limit, 1)
	results := make([]limiter.Result, 1)
	began := time.Now()
	err := f.table.Do(limiter.At(minuteStart+int64(after)), call, results)
	f.latencies = append(f.latencies, time.Since(began))
	testkit.Must(t, err)
	w.calls++
	if !results[0].Allowed {
		w.denied++
	}
}

// run sends rate new keys per second. Regular keys together call at a tenth of that rate, and each
// abuser at a hundredth.
func (f *flood) run(t testing.TB, rate int) {
	t.Helper()
	random := rand.New(rand.NewPCG(5, 6))
	abusers := subjects(len(f.abusers))
	regulars := make([]limiter.Subject, rate/10*int(regularInterval/time.Second))
	for i := range regulars {
		regulars[i] = limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}
	}
	all := rate * int(floodDuration/time.Second)
	f.latencies = make([]time.Duration, 0, 2*all)
	for i := range all {
		at := floodDuration * time.Duration(i) / time.Duration(all)
		f.take(t, at, limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}, &f.newKeys)
		if i%10 == 0 {
			f.take(t, at, regulars[i/10%len(regulars)], &f.regulars)
		}
		if i%100 == 0 {
			f.take(t, at, abusers[0], &f.abusers[0])
		}
		if i%100 == 50 && i > all/3 {
			f.take(t, at, abusers[1], &f.abusers[1])
		}
		if i == all/3 {
			f.heap[0] = liveHeap()
		}
	}
	f.heap[1] = liveHeap()
	runtime.KeepAlive(f.table)
}
