package limiter_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// A monthly quota anchored on the 31st grants its units exactly once in each window for seven
// years, even if the clock steps back near the boundary.
func TestQuotaAnchoredOnThe31st(t *testing.T) {
	t.Parallel()
	zone := mustZone("America/Sao_Paulo")
	limit := &limiter.Limit{
		Algorithm: limiter.Quota, Count: 3, Period: 30 * 24 * time.Hour,
		Align: limiter.AlignCalendar, Calendar: limiter.Month, Zone: zone, Anchor: 31,
	}
	table := newTable()
	mono := int64(0)
	ask := func(wall time.Time, cost int64) limiter.Result {
		mono++
		call := callOf(limiter.Take, testSubject, limit, cost)
		results := make([]limiter.Result, 1)
		testkit.Must(t, table.Do(limiter.Instant{Mono: mono, Wall: wall.UnixNano()}, call, results))
		return results[0]
	}
	// Every window begins on the last day of a month.
	begin := func(year int, month time.Month) time.Time {
		return time.Date(year, month+1, 0, 0, 0, 0, 0, zone)
	}
	for year := 2024; year <= 2030; year++ {
		for month := time.January; month <= time.December; month++ {
			from := begin(year, month)
			to := begin(year, month+1)
			if r := ask(from, 2); !r.Allowed || r.Remaining != 1 || r.ResetAfter != to.Sub(from) {
				t.Fatalf("%v: the first moment: %+v, want it to end at %v", from, r, to)
			}
			last := to.Add(-1)
			if r := ask(last, 2); r.Allowed || r.RetryAfter != 1 {
				t.Fatalf("%v: the last moment: %+v", last, r)
			}
			if r := ask(last, 1); !r.Allowed || r.Remaining != 0 {
				t.Fatalf("%v: the last unit: %+v", last, r)
			}
			// Setting the clock back an hour and forward again opens no new window.
			if r := ask(last.Add(-time.Hour), 1); r.Allowed {
				t.Fatalf("%v: an hour back: %+v", last, r)
			}
			if r := ask(last, 1); r.Allowed {
				t.Fatalf("%v: and forth: %+v", last, r)
			}
		}
	}
}
