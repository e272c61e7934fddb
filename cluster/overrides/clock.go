package overrides

import "time"

// minSleep exceeds the error in measuring how long the machine has slept.
const minSleep = time.Second

// clock is the replica's time. It is the monotonic clock, plus any sleep that the operating system reports.
type clock struct {
	started time.Time
	// total is uptime.Suspended, and counted is what it returned when the clock last caught up with it.
	total   func() time.Duration
	counted time.Duration
	// slept is how much of total has passed since started.
	slept time.Duration
}

func newClock(total func() time.Duration) clock {
	return clock{started: time.Now(), total: total, counted: total()}
}

// now returns the time. It looks for a sleep first, or an override that arrives just after one would be
// shortened by it.
func (c *clock) now() time.Duration {
	if sleep := c.total() - c.counted; sleep >= minSleep {
		c.counted += sleep
		c.slept += sleep
	}
	return time.Since(c.started) + c.slept
}

// timeAt returns when the clock will show t. The time of day is by the system clock as it is now, which may
// have been corrected since the start.
func (c *clock) timeAt(t time.Duration) time.Time {
	now := time.Now()
	return now.Add(t - c.slept - now.Sub(c.started))
}
