package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A state that has travelled much looks as if it lasted long. It does not take the place of
// a newer one for that.
func TestOldBucketDoesNotReplaceANewerOne(t *testing.T) {
	t.Parallel()
	l := &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: time.Second}
	at := func(ms int64) limiter.Instant { return limiter.At(ms * int64(time.Millisecond)) }
	admits := func(table *limiter.Table, ms int64) bool {
		results := make([]limiter.Result, 1)
		return table.Do(at(ms), &limiter.Call{Charges: []limiter.Charge{{Limit: l, Cost: 1}}}, results) == nil && results[0].Allowed
	}
	move := func(from, to *limiter.Table, ms int64) {
		if err := to.Deposit(at(ms+1), 0, from.Withdraw(at(ms), 0)); err != nil {
			t.Fatal(err)
		}
	}
	old, newer := limiter.NewTable(limiter.TableOptions{Partitions: 1}), limiter.NewTable(limiter.TableOptions{Partitions: 1})
	if !admits(old, 0) || !admits(newer, 2000) {
		t.Fatal("an unused bucket denies")
	}
	for i := range int64(5) {
		move(old, old, 2*i)
	}
	if move(old, newer, 2100); admits(newer, 2200) {
		t.Error("one a second was admitted twice in 0.2 s")
	}
}
