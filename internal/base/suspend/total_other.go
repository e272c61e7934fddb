//go:build !linux && !darwin

package suspend

import "time"

// Total returns 0. On Windows, Go's monotonic clock goes on during a sleep. Other systems are not asked.
func Total() time.Duration { return 0 }
