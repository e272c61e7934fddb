package membership

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/internal/base/logsample"
)

// maxThrottled is the number of cells in a throttle.
const maxThrottled = 4096

// throttle allows one log line per minute for each key. Keys contain addresses that anyone
// can choose, and a Sampler remembers every key, so they are hashed into a fixed number of
// cells. Keys that collide share one line per minute.
type throttle struct{ lines logsample.Sampler[uint64] }

func newThrottle() *throttle {
	return &throttle{logsample.Sampler[uint64]{Interval: time.Minute}}
}

// allow reports whether a line about key may be logged now.
func (t *throttle) allow(key string) bool {
	_, due := t.lines.Due(xxhash.Sum64String(key)%maxThrottled, time.Now())
	return due
}
