package limiter

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// takeAt charges cost for the i-th subject.
func takeAt(t *testing.T, table *Table, at int64, i int, l *Limit, cost int64) Result {
	t.Helper()
	results := make([]Result, 1)
	call := &Call{Subject: Subject{Hi: 1, Lo: uint64(i)}, Charges: []Charge{{Limit: l, Tag: l.Tag(), Cost: cost}}}
	testkit.Must(t, table.Do(At(at), call, results))
	return results[0]
}

func (t *Table) size() (cells, blocks int) {
	for i := range t.shards {
		cells += t.shards[i].cells.len()
		if logs := t.shards[i].logs; logs != nil {
			blocks += len(logs.blocks)
		}
	}
	return cells, blocks
}

// A sweep after a flood frees the memory of cells and log blocks.
func TestMemoryAfterAFlood(t *testing.T) {
	t.Parallel()
	table := NewTestTable(TableOptions{MaxKeys: 300_000})
	long := &Limit{Name: "long", Algorithm: SlidingLog, Count: 100, Period: time.Hour}
	short := &Limit{Name: "short", Algorithm: SlidingLog, Count: 100, Period: time.Second}
	const n, kept = 120_000, 1000
	for i := range n {
		takeAt(t, table, 0, i, short, 1)
	}
	for i := range kept {
		for at := range int64(10) {
			takeAt(t, table, at, i, long, 1)
		}
	}
	table.Sweep(At(int64(time.Minute)), 1<<30)
	cells, blocks := table.size()
	if cells > n/5 || blocks > n/5 {
		t.Errorf("%d cells and %d blocks for %d counters after a flood of %d", cells, blocks, kept, n)
	}
	for i := range kept {
		if r := takeAt(t, table, int64(time.Minute), i, long, 0); r.Remaining != 90 {
			t.Fatalf("counter %d: %+v", i, r)
		}
	}
	table.Sweep(At(int64(3*time.Hour)), 1<<30)
	if cells, _ := table.size(); cells > len(table.shards)*groupSize {
		t.Errorf("%d cells for no counter", cells)
	}
}

// A debt drains more slowly under a lower count, so even a denied call postpones the counter's
// expiry.
func TestLoweredCountPostponesExpiry(t *testing.T) {
	t.Parallel()
	table := NewTestTable(TableOptions{})
	fast := &Limit{Algorithm: TokenBucket, Count: 1000, Period: time.Minute}
	slow := &Limit{Algorithm: TokenBucket, Count: 1, Period: time.Minute, Burst: 1000}
	takeAt(t, table, 0, 1, fast, 1000)
	if r := takeAt(t, table, 0, 1, slow, 1); r.Allowed {
		t.Fatalf("lowered below what is spent: %+v", r)
	}
	later := int64(time.Hour)
	table.Sweep(At(later), 1<<30)
	if r := takeAt(t, table, later, 1, slow, 61); r.Allowed {
		t.Errorf("the debt of 1000 was forgotten after 60 were drained: %+v", r)
	}
	none := &Limit{Algorithm: TokenBucket, Count: 0, Period: time.Minute}
	takeAt(t, table, later, 1, none, 1)
	table.Sweep(At(later+int64(1000*time.Minute)), 1<<30)
	if table.Len() != 0 {
		t.Error("a count of 0 keeps a counter forever")
	}
}

// The algorithms tolerate a clock that runs backward, although a table's clock does not.
func TestAlgorithmsTolerateEarlierTime(t *testing.T) {
	t.Parallel()
	for _, a := range []Algorithm{TokenBucket, LeakyBucket, FixedWindow, SlidingWindow} {
		l := &Limit{Algorithm: a, Count: 1, Period: time.Second}
		var r Result
		s := evaluate(state{}, &request{now: At(5_000_000_000), limit: l, cost: 1, take: true}, &r)
		for _, at := range []int64{4_999_999_999, 0, minClock} {
			evaluate(s, &request{now: At(at), limit: l, cost: 1, take: true}, &r)
			if r.Allowed || r.Remaining != 0 {
				t.Errorf("%v at %d: %+v", a, at, r)
			}
		}
	}
}
