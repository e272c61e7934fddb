package limiter

import (
	"fmt"
	"runtime"
	"testing"
	"time"
)

func TestLogTakesABlockFromItsSecondCall(t *testing.T) {
	t.Parallel()
	table := NewTable(TableOptions{})
	l := &Limit{Algorithm: SlidingLog, Count: 20, Period: time.Minute}
	for i, wantEntries := range []int{1, 2, 2, 2, 2, 2, 3} {
		at := time.Duration(i) * time.Second
		r := takeAt(t, table, int64(at), 1, l, 2)
		if r.Remaining != int64(18-2*i) || r.NextUnit != time.Minute-at {
			t.Errorf("call %d: %+v", i+1, r)
		}
		if _, blocks := table.size(); table.Len() != wantEntries || blocks != wantEntries-1 {
			t.Errorf("%d calls take %d entries and %d blocks, want %d entries", i+1, table.Len(), blocks, wantEntries)
		}
	}
}

// BenchmarkLogMemory reports the live heap of a million keys of a one-line limit.
func BenchmarkLogMemory(b *testing.B) {
	const keys = 1_000_000
	liveBytes := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	l := &Limit{Algorithm: SlidingLog, Count: 5, Period: time.Minute}
	call := Call{Charges: []Charge{{Limit: l, Tag: l.Tag(), Cost: 1}}}
	results := make([]Result, 1)
	for _, calls := range []int64{1, 5} {
		b.Run(fmt.Sprint("calls=", calls), func(b *testing.B) {
			before := liveBytes()
			var table *Table
			for b.Loop() {
				table = NewTable(TableOptions{})
				for i := range calls * keys {
					call.Subject = Subject{Hi: 1, Lo: uint64(i % keys)}
					if err := table.Do(At(i), &call, results); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric((liveBytes()-before)/keys, "bytes/key")
			b.ReportMetric(float64(table.Len())/keys, "entries/key")
		})
	}
}
