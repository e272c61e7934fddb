package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestSetBack(t *testing.T) {
	t.Parallel()
	const hour = int64(time.Hour)
	table := limiter.NewTestTable(limiter.TableOptions{})
	limit := limiter.Limit{Algorithm: limiter.FixedWindow, Count: 1, Period: time.Hour}
	windowEnd := func(key uint64, now limiter.Instant) int64 {
		call := limiter.Call{Op: limiter.Take, Subject: limiter.Subject{Hi: key, Lo: key}, Charges: []limiter.Charge{{Limit: &limit, Cost: 1}}}
		testkit.Must(t, table.Do(now, &call, make([]limiter.Result, 1)))
		return table.Window(call.Charges[0].ID(call.Subject)).End / hour
	}
	wrong := limiter.Instant{Mono: 1, Wall: 5 * hour}
	windowEnd(1, wrong)
	table.SetBack(limiter.Instant{Mono: 2, Wall: hour})
	if got := windowEnd(2, wrong); got != 2 {
		t.Errorf("a call that read the old clock opened a window until hour %d, want 2", got)
	}
	if got := windowEnd(3, limiter.Instant{Mono: 3, Wall: 2 * hour}); got != 3 {
		t.Errorf("a later call opened a window until hour %d, want 3", got)
	}
	if got := windowEnd(1, limiter.Instant{Mono: 4, Wall: 2 * hour}); got != 6 {
		t.Errorf("the old counter's window lasts until hour %d, want 6", got)
	}
}
