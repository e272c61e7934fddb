package harness

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoadBeginsCallsWhenTheyAreDue(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		load Load
		want []time.Duration
	}{
		"a slow call delays no other":     {Load{Interval: 20 * ms}, []time.Duration{0, 20 * ms, 40 * ms, 60 * ms}},
		"one caller waits for its answer": {Load{Callers: 1}, []time.Duration{0, 1000 * ms, 1001 * ms, 1002 * ms}},
		"another caller goes on":          {Load{Callers: 2}, []time.Duration{0, 0, ms, 2 * ms}},
		// After the first call, the others are due from 950 ms on.
		"only 50 ms are made up for": {Load{Interval: 20 * ms, Callers: 1}, []time.Duration{0, 1000 * ms, 1001 * ms, 1002 * ms, 1010 * ms, 1030 * ms}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				got := make([]time.Duration, len(c.want))
				c.load.Calls = len(c.want)
				c.load.Run(func(i int) {
					got[i] = time.Since(began)
					if i == 0 {
						time.Sleep(time.Second)
					} else {
						time.Sleep(ms)
					}
				})
				if !slices.Equal(got, c.want) {
					t.Errorf("the calls began at %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestStopWaitsForTheCallsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var finished atomic.Int64
		load := Load{Interval: time.Second}.Start(t, func(int) {
			time.Sleep(time.Minute)
			finished.Add(1)
		})
		time.Sleep(2500 * time.Millisecond)
		load.Stop()
		if got := finished.Load(); got != 3 {
			t.Errorf("%d calls have finished, want those of 0, 1 and 2 s", got)
		}
	})
}
