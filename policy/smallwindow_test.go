package policy

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// steadyDenials sends 60 evenly spaced requests for each unit of l, and counts those that it denies.
func steadyDenials(t *testing.T, l limiter.Limit, gap time.Duration) (denied int) {
	t.Helper()
	table := limiter.NewNodeTable(limiter.TableOptions{})
	results := make([]limiter.Result, 1)
	call := &limiter.Call{Charges: []limiter.Charge{{Limit: &l, Tag: l.Tag(), Cost: 1}}}
	for i := range 60 * l.Count {
		if err := table.Do(limiter.At(int64(1_000_000*time.Second)+i*int64(gap)), call, results); err != nil {
			t.Fatal(err)
		}
		if !results[0].Allowed {
			denied++
		}
	}
	return denied
}

// The threshold of the warning is the count from which a steady client can use 90% of the limit.
func TestSmallestAccurateSlidingWindow(t *testing.T) {
	t.Parallel()
	const period = 10 * time.Second
	for _, count := range []int64{1, 2, 5, 9, 10, 20} {
		l := limiter.Limit{Algorithm: limiter.SlidingWindow, Count: count, Period: period}
		log := limiter.Limit{Algorithm: limiter.SlidingLog, Count: count, Period: period}
		usable := 0 // in percent of the rate
		for percent := 48; percent < 100; percent++ {
			gap := period*100/time.Duration(count*int64(percent)) + 7*time.Microsecond // drifts against the windows
			if steadyDenials(t, log, gap) > 0 {
				t.Errorf("a sliding log of %d denies at %d%% of its rate", count, percent)
			}
			if steadyDenials(t, l, gap) > 0 {
				break
			}
			usable = percent
		}
		p := Policy{Name: "p", Limits: []limiter.Limit{l}}
		t.Logf("count %d: no denials up to %d%% of the rate", count, usable)
		if warned := len(p.Warnings(AddressBits{})) > 0; warned != (usable < 90) {
			t.Errorf("count %d: %d%% of the rate is usable, and warned is %t", count, usable, warned)
		}
	}
}
