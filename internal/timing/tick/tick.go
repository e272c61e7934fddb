package tick

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// Length is the time between two ticks.
const Length = timing.Tick

// Next returns the first multiple of period after now, which is a time since the Unix epoch.
func Next(now, period time.Duration) time.Duration { return now.Truncate(period) + period }

// Until returns the time until the next multiple of period, which is a multiple or a fraction of [Length].
func Until(period time.Duration) time.Duration {
	now := sinceEpoch()
	return Next(now, period) - now
}

// Shorten returns d, shortened so that a wait that begins now ends on a tick. d must be at least [Length].
func Shorten(d time.Duration) time.Duration {
	now := sinceEpoch()
	return (now + d).Truncate(Length) - now
}

// After is like [time.After], but ends at the last tick that is at most d away.
func After(d time.Duration) <-chan time.Time { return time.After(Shorten(d)) }

func sinceEpoch() time.Duration { return time.Duration(time.Now().UnixNano()) }
