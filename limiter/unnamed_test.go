package limiter

import (
	"testing"
	"time"
)

func TestUnnamedRatesBeginWithTheSharedCount(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []Algorithm{TokenBucket, FixedWindow, Quota, SlidingWindow, SlidingLog} {
		table := NewTestTable(TableOptions{MaxKeys: 1000})
		now := Instant{Mono: 1, Wall: 1}
		do := func(op Op, counter string, count int64) Result {
			t.Helper()
			l := &Limit{Name: unnamed, Counter: counter, Algorithm: algorithm, Count: count, Period: 24 * time.Hour}
			call := Call{Op: op, Subject: Subject{Hi: 1, Lo: 2}}
			call.Charges = []Charge{{Limit: l, Tag: l.Tag(), Cost: 1, Origin: OriginInline, Group: unnamedGroup}}
			results := make([]Result, 1)
			now.Mono++ // so that a log has many entries
			if err := table.Do(now, &call, results); err != nil {
				t.Fatal(err)
			}
			return results[0]
		}
		want := func(step string, r Result, remaining int64) {
			t.Helper()
			if r.Remaining != remaining {
				t.Errorf("%v, %s: %d remain, want %d", algorithm, step, r.Remaining, remaining)
			}
		}

		for range 19 {
			do(Take, "", 30) // as release 0.7 does
		}
		want("a peek", do(Peek, "inline.30", 30), 11)
		do(Take, "", 30)
		want("the first take", do(Take, "inline.30", 30), 9)
		want("the second take", do(Take, "inline.30", 30), 8)
		want("another rate", do(Take, "inline.40", 40), 19)
		do(Reset, "inline.30", 30)
		want("after a reset", do(Take, "inline.30", 30), 29)
		if err := table.Audit(); err != nil {
			t.Errorf("%v: %v", algorithm, err)
		}
	}
}
