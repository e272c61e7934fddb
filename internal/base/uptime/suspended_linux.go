package uptime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Suspended returns the time that the machine has slept since an arbitrary moment, or 0 if that is unknown.
// Go's monotonic clock does not count that time. The operating system knows only of a sleep that it has taken
// part in, and a hypervisor can stop a virtual machine without telling it.
//
// Suspended subtracts two clocks that it reads one after the other. If the process is interrupted in
// between, the result is too low. It is never too high, so callers keep the highest one.
func Suspended() time.Duration {
	var withSleep, awake unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &withSleep) != nil || unix.ClockGettime(unix.CLOCK_MONOTONIC, &awake) != nil {
		return 0
	}
	return time.Duration(withSleep.Nano() - awake.Nano())
}
