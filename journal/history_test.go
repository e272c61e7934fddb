package journal

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// The counters start in 1970 and the wall clock then shows 2000, as after a step.
func TestClockStepWhileRunningEndsNoWindow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j := opened(t, t.TempDir())
		c, err := j.Counters(slog.New(slog.DiscardHandler), 0, onePart)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		mustKeep(t, c.Keep(idOf(1), limiter.Window{Used: 5, End: int64(time.Hour)}, 5))
		time.Sleep(4 * time.Second)
		if disk := onDisk(t, j, idOf(1)); disk.mark != 5 {
			t.Errorf("%d on disk, want 5", disk.mark)
		}
	})
}

// Only windows of earlier runs are retained, and for a week of running time.
func TestHistoryIsBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		spend := func(c *Counters, n uint64, period time.Duration) {
			mustKeep(t, c.Keep(idOf(n), limiter.Window{Used: 1, End: time.Now().Add(period).UnixNano()}, 5))
		}
		j, c := openCounters(t, dir)
		spend(c, 1, 30*oneDay)
		time.Sleep(time.Second)
		closeCounters(t, j, c)
		for run, want := range []int{1, 0} {
			time.Sleep(365 * 24 * time.Hour)
			j, c = openCounters(t, dir)
			spend(c, 2, time.Minute)

			// It would take seconds to run for half a week.
			c.running.mu.Lock()
			c.running.savedAt = c.running.savedAt.Add(-historyPatience / 2)
			c.running.mu.Unlock()

			time.Sleep(time.Hour + time.Minute)
			if history := all(t, j.Bucket(historyBucket)); len(history) != want {
				t.Errorf("run %d: %d windows are retained, want %d", run, len(history), want)
			}
			closeCounters(t, j, c)
		}
	})
}

// Each call is charged once to the period that is in use, however often the clock changes.
func TestCountersFollowAWrongClock(t *testing.T) {
	t.Parallel()
	const hour = int64(time.Hour)
	dir := t.TempDir()
	for run, want := range []int64{0, 0, 2, 2, 4, 4} {
		now := int64(run%2) * hour
		j := opened(t, dir)
		c, err := j.CountersBy(slog.New(slog.DiscardHandler), func() int64 { return now }, onePart)
		testkit.Must(t, err)
		if got := c.Counted(idOf(1)).Used; got != want || c.WentBack() != (run == 2 || run == 4) {
			t.Errorf("run %d: %d used, want %d; went back: %t", run, got, want, c.WentBack())
		}
		mustKeep(t, c.Keep(idOf(1), limiter.Window{Used: want + 1, End: now + hour}, 10))
		closeCounters(t, j, c)
	}
}
