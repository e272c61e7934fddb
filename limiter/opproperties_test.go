package limiter_test

import (
	"slices"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestRowsMatchTheOperations(t *testing.T) {
	t.Parallel()
	for i := range 256 {
		op := limiter.Op(i)
		in := func(group ...limiter.Op) bool { return slices.Contains(group, op) }
		got := *op.Properties()
		want := limiter.OpProperties{
			Asks:       in(limiter.Take, limiter.Hold, limiter.Acquire),
			Charges:    in(limiter.Take, limiter.Acquire, limiter.Confirm, limiter.Occupy),
			Confirms:   in(limiter.Confirm, limiter.Occupy),
			Occupies:   in(limiter.Acquire, limiter.Occupy),
			Corrects:   in(limiter.Settle, limiter.Refund, limiter.Adjust),
			Writes:     got.Charges || got.Corrects || op == limiter.Reset,
			Repeatable: in(limiter.Peek, limiter.Hold),
			NeedsHold:  in(limiter.Hold, limiter.Confirm, limiter.Cancel, limiter.Occupy),
			NeedsLease: in(limiter.Acquire, limiter.Renew, limiter.Release, limiter.Occupy),
		}
		if got != want {
			t.Errorf("operation %d has %+v, want %+v", op, got, want)
		}
	}
}
