package limiter

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestRefund(t *testing.T) {
	t.Parallel()
	for _, a := range Algorithms() {
		if a == Concurrency {
			continue // its slots are released instead
		}
		t.Run(a.String(), func(t *testing.T) {
			limit := Limit{Name: "l", Algorithm: a, Count: 20, Period: 24 * time.Hour}
			if a == LeakyBucket {
				limit.Burst = 19
			}
			table := NewTestTable(TableOptions{})
			now := int64(0)
			do := func(call Call, cost int64) int64 {
				t.Helper()
				now += int64(time.Millisecond)
				call.Charges = []Charge{{Limit: &limit, Tag: limit.Tag(), Cost: cost}}
				results := make([]Result, 1)
				testkit.Must(t, table.Do(At(now), &call, results))
				return results[0].Remaining
			}
			for range 8 {
				do(Call{}, 2)
			}
			numbered := Call{Op: Refund, Purpose: ForReconcile, Number: BatchNumber{Sequence: 1, Batch: 1}}
			for range 2 {
				if left := do(numbered, 5); left != 9 {
					t.Errorf("%d left after a refund of 5 of 16, or its repeat; want 9", left)
				}
			}
			if left := do(Call{Op: Refund}, 100); left != 20 || table.Len() != 0 {
				t.Errorf("%d left and %d entries used after a refund of more than all; want 20 and 0", left, table.Len())
			}
		})
	}
}

func TestRefundFreesTheSlotsOfItsLease(t *testing.T) {
	t.Parallel()
	limit := Limit{Name: "l", Algorithm: Concurrency, Count: 3, Period: time.Minute}
	table := NewTestTable(TableOptions{})
	results := make([]Result, 1)
	for _, step := range []struct {
		op    Op
		lease uint64
		left  int64
	}{{Acquire, 1, 2}, {Acquire, 2, 1}, {Refund, 0, 1}, {Refund, 1, 2}} {
		call := Call{
			Op: step.op, Lease: LeaseID{Lo: step.lease}, TTL: time.Minute,
			Charges: []Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 1}},
		}
		testkit.Must(t, table.Do(At(0), &call, results))
		if results[0].Remaining != step.left {
			t.Errorf("%+v: %d slots left", step, results[0].Remaining)
		}
	}
}
