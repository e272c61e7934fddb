package load_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/cli/load"
)

func TestHowManyCallsAreMade(t *testing.T) {
	t.Parallel()
	for want, o := range map[int64]load.Options{
		200:  {Callers: 2, Duration: time.Second},
		50:   {Callers: 2, Duration: time.Second, Rate: 50},
		7:    {Callers: 2, Duration: time.Second, Calls: 7},
		100:  {Callers: 1, Duration: time.Second, Rate: 1000}, // more than there is time for
		1001: {Callers: 1, Duration: time.Hour},               // until the context ends
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second+time.Millisecond)
			defer cancel()
			got := load.Run(ctx, o, func(_ int, n int64) error {
				time.Sleep(10 * time.Millisecond)
				if n == 3 {
					return io.EOF
				}
				return nil
			})
			if got.Calls != want || got.Failed != 1 || got.Err == nil {
				t.Errorf("%+v: %+v, want %d calls of which one fails", o, got, want)
			}
		})
	}
}

// A stall of one second in ten holds up a tenth of the calls, not one.
func TestAStallIsNotHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		got := load.Run(t.Context(), load.Options{Callers: 1, Rate: 100, Duration: 10 * time.Second}, func(_ int, n int64) error {
			if n == 100 {
				time.Sleep(time.Second)
			}
			return nil
		})
		if p50, p95 := got.Percentile(50), got.Percentile(95); p50 != 0 || p95.Round(50*time.Millisecond) != 500*time.Millisecond {
			t.Errorf("p50 %v, p95 %v", p50, p95)
		}
	})
}
