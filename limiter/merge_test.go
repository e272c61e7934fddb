package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// Each handoff rounds a counter's expiry up. That must not make an old state win a merge with a
// newer one.
func TestOldBucketDoesNotReplaceANewerOne(t *testing.T) {
	t.Parallel()
	l := &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: time.Second}
	at := func(ms int64) limiter.Instant { return limiter.At(ms * int64(time.Millisecond)) }
	admits := func(table *limiter.Table, ms int64) bool {
		results := make([]limiter.Result, 1)
		return table.Do(at(ms), &limiter.Call{Charges: []limiter.Charge{{Limit: l, Cost: 1}}}, results) == nil && results[0].Allowed
	}
	move := func(from, to *limiter.Table, ms int64) {
		testkit.Must(t, to.Deposit(at(ms+1), 0, from.Withdraw(at(ms), 0)))
	}
	old := limiter.NewTestTable(limiter.TableOptions{Partitions: 1})
	newer := limiter.NewTestTable(limiter.TableOptions{Partitions: 1})
	if !admits(old, 0) || !admits(newer, 2000) {
		t.Fatal("an unused bucket denies")
	}
	for i := range int64(5) {
		move(old, old, 2*i)
	}
	move(old, newer, 2100)
	if admits(newer, 2200) {
		t.Error("one a second was admitted twice in 0.2 s")
	}
}

// Each side of a split opens its own window. While both are open the fuller one counts,
// whichever ends first.
func TestMergeOfTwoWindows(t *testing.T) {
	t.Parallel()
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour, Align: limiter.AlignFirst}
	for name, c := range map[string]struct {
		early, late int64 // used in the windows that open at 0 and after 10 minutes
		at          time.Duration
		remaining   int64
		reset       time.Duration
	}{
		"the earlier is fuller": {8, 2, 20 * time.Minute, 2, 40 * time.Minute},
		"the later is fuller":   {2, 8, 20 * time.Minute, 2, 50 * time.Minute},
		"both are as full":      {5, 5, 20 * time.Minute, 5, 50 * time.Minute},
		"the fuller has ended":  {8, 2, 65 * time.Minute, 8, 5 * time.Minute},
	} {
		for into := range 2 {
			one := limiter.TableOptions{Partitions: 1}
			tables := [...]*limiter.Table{limiter.NewTestTable(one), limiter.NewTestTable(one)}
			now := epoch + int64(c.at)
			take(t, tables[0], l, 0, c.early)
			take(t, tables[1], l, 10*time.Minute, c.late)
			testkit.Must(t, tables[into].Deposit(limiter.At(now), 0, tables[1-into].State(limiter.At(now), 0)))
			if got := do(t, tables[into], now, callOf(limiter.Peek, testSubject, l, 0)); got.Remaining != c.remaining || got.ResetAfter != c.reset {
				t.Errorf("%s, into table %d: %+v, want %d remaining for %v", name, into, got, c.remaining, c.reset)
			}
		}
	}
}
