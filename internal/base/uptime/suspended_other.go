//go:build !linux && !darwin

package uptime

import "time"

// Suspended returns 0. On Windows, Go's monotonic clock goes on during a sleep. Other systems are not asked.
func Suspended() time.Duration { return 0 }
