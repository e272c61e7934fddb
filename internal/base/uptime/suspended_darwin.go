package uptime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Suspended returns the time that the machine has slept since an arbitrary moment, or 0 if that is unknown.
func Suspended() time.Duration {
	var withSleep, awake unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &withSleep) != nil || unix.ClockGettime(unix.CLOCK_UPTIME_RAW, &awake) != nil {
		return 0
	}
	return time.Duration(withSleep.Nano() - awake.Nano())
}
