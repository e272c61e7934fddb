package limiter

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"
)

func TestLogTakesABlockFromItsSecondCall(t *testing.T) {
	t.Parallel()
	table := NewTable(TableOptions{Forget: true})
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

// Short logs hold the same units whether or not they can be lone, and account for each block.
func TestLoneLogsEqualLogsInBlocks(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	slabs := [2]*logSlab{{}, {}}
	var logs [2]callLog
	now := int64(-100)
	for step := range 20_000 {
		now += random.Int64N(2)
		op := random.IntN(6)
		units := 1 + random.Int64N(3)
		earlier := now - random.Int64N(3)
		if step%100 == 0 {
			units = 70_000 // more than a narrow entry holds
		}
		for i, s := range slabs {
			blocks := s.used()
			freed := 0
			switch g := logs[i]; op {
			case 0:
				logs[i], freed = s.trim(g, earlier)
			case 1:
				logs[i], freed = s.reduce(g, units, earlier, earlier)
			case 2:
				logs[i], freed = s.keepNewest(g, units)
			default:
				if g.units > 0 {
					blocks += s.blocksNeeded(&g, s.chargeAt(&g, now, units, now))
				}
				logs[i] = s.push(g, now, units)
			}
			if s.used() != blocks-freed || loadLog(logs[i].state()) != logs[i] {
				t.Fatalf("step %d: %+v has %d blocks, want %d", step, logs[i], s.used(), blocks-freed)
			}
		}

		// The second log is never left lone.
		if g := logs[1]; g.units > 0 && g.newest == 0 {
			logs[1] = slabs[1].moveToBlock(g)
		}

		if logs[0].units != logs[1].units {
			t.Fatalf("step %d: the logs differ: %+v", step, logs)
		}
		for unit := range min(logs[0].units, 20) {
			if slabs[0].timeOfUnit(logs[0], unit+1) != slabs[1].timeOfUnit(logs[1], unit+1) {
				t.Fatalf("step %d: the time of unit %d differs: %+v", step, unit+1, logs)
			}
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
				table = NewTable(TableOptions{Forget: true})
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
