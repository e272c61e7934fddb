package limiter_test

import (
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A table that is flooded with keys that nobody has seen, at a limit of 10 a
// minute, gives an abuser no fresh start and denies hardly anybody else.
//
// The test is a fiftieth of its size unless E2E_LONG is set. Then it is also
// about time and memory.
//
// scenario 50: a flood of new keys evicted everybody's counters.
func TestFlood(t *testing.T) {
	scale := 50
	if os.Getenv("E2E_LONG") != "" {
		scale = 1
	}
	for _, a := range sketchable {
		t.Run(a.String(), func(t *testing.T) {
			f := &flood{
				table: limiter.NewTable(limiter.TableOptions{MaxKeys: 50_000 / scale}),
				limit: &limiter.Limit{Algorithm: a, Count: 10, Period: time.Minute, Burst: burstOf(a, 9)},
			}
			f.run(t, 100_000/scale)
			for name, w := range map[string]*wave{"strangers": &f.strangers, "regulars": &f.regulars} {
				if w.denied > w.asked/1000 {
					t.Errorf("%d of %d calls of %s were denied", w.denied, w.asked, name)
				}
			}
			most := 10
			if a == limiter.TokenBucket || a == limiter.LeakyBucket {
				most += int(floodLasts / regularly)
			}
			for i := range f.abusers {
				if got := f.abusers[i].asked - f.abusers[i].denied; got > most {
					t.Errorf("abuser %d got %d, and %d are due", i, got, most)
				}
			}
			slices.Sort(f.took)
			p999 := f.took[len(f.took)*999/1000]
			if scale == 1 && (p999 > time.Millisecond || f.heap[1] > f.heap[0]+1<<20) {
				t.Errorf("p99.9 %v, heap %v", p999, f.heap)
			}
			t.Logf("strangers %v, regulars %v, abusers %v, p50 %v, p99.9 %v, heap %v", f.strangers, f.regulars, f.abusers, f.took[len(f.took)/2], p999, f.heap)
		})
	}
}

const (
	floodLasts = 30 * time.Second
	regularly  = 6 * time.Second // as often as the limit allows
	minute     = epoch - epoch%int64(time.Minute)
)

type flood struct {
	table *limiter.Table
	limit *limiter.Limit

	strangers wave    // each once
	regulars  wave    // as often as they may
	abusers   [2]wave // all the time, one from before the flood, and one from amid it

	took []time.Duration
	heap [2]uint64 // after a third, and at the end
}

// wave is what became of the calls of some keys.
type wave struct{ asked, denied int }

// take asks for one unit at a time after the beginning.
func (f *flood) take(t *testing.T, after time.Duration, s limiter.Subject, w *wave) {
	t.Helper()
	call, results := callOf(limiter.Take, s, f.limit, 1), make([]limiter.Result, 1)
	began := time.Now()
	err := f.table.Do(limiter.At(minute+int64(after)), call, results)
	f.took = append(f.took, time.Since(began))
	if err != nil {
		t.Fatal(err)
	}
	if w.asked++; !results[0].Allowed {
		w.denied++
	}
}

// run sends so many new keys a second, beside them a tenth of that of keys that
// come back, and a hundredth of each abuser.
func (f *flood) run(t *testing.T, rate int) {
	t.Helper()
	random := rand.New(rand.NewPCG(5, 6))
	abusers, regulars := subjects(len(f.abusers)), make([]limiter.Subject, rate/10*int(regularly/time.Second))
	for i := range regulars {
		regulars[i] = limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}
	}
	all := rate * int(floodLasts/time.Second)
	f.took = make([]time.Duration, 0, 2*all)
	for i := range all {
		at := floodLasts * time.Duration(i) / time.Duration(all)
		f.take(t, at, limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}, &f.strangers)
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
			f.heap[0] = heap()
		}
	}
	f.heap[1] = heap()
	runtime.KeepAlive(f.table)
}
