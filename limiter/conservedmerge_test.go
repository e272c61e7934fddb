package limiter

import (
	"testing"
	"time"
)

// One side of a split has charged a bucket and refunded most of that, so its expiry is far too late.
// The other side has the older and larger debt.
func TestAMergeKeepsTheDebtOfAConservedBucket(t *testing.T) {
	t.Parallel()
	limit := Limit{Algorithm: TokenBucket, Count: 60, Period: time.Hour}
	do := func(table *Table, at time.Duration, op Op, cost int64) Result {
		call := Call{Op: op, Subject: Subject{Lo: 1}, Conserve: true}
		call.Charges = []Charge{{Limit: &limit, Tag: limit.Tag(), Cost: cost, Group: Group("api")}}
		results := make([]Result, 1)
		if err := table.Do(Instant{Mono: int64(at), Wall: int64(at)}, &call, results); err != nil {
			t.Fatal(err)
		}
		return results[0]
	}

	for _, row := range []struct {
		after time.Duration
		left  int64
	}{
		{time.Second, 40},
		{10*time.Minute + 30*time.Second, 50}, // half of the older debt has drained
		{19 * time.Minute, 55},                // the newer debt is larger by now
	} {
		for _, intoOlder := range []bool{false, true} {
			older := NewTestTable(TableOptions{Partitions: 1})
			do(older, 0, Take, 20)
			newer := NewTestTable(TableOptions{Partitions: 1})
			do(newer, row.after, Take, 50)
			do(newer, row.after, Refund, 45)

			from, to := older, newer
			if intoOlder {
				from, to = newer, older
			}
			now := Instant{Mono: int64(row.after), Wall: int64(row.after)}
			if err := to.Deposit(now, 0, from.State(now, 0)); err != nil {
				t.Fatal(err)
			}
			if left := do(to, row.after, Peek, 1).Remaining; left != row.left {
				t.Errorf("after %v, merged into the older copy: %t: %d units are left, want %d", row.after, intoOlder, left, row.left)
			}
		}
	}
}
