package logsample

import (
	"cmp"
	"maps"
	"sync"
	"time"
)

const (
	// logInterval is the default of Sampler.Interval.
	logInterval = 10 * time.Second
	// logMemory is how long a key is remembered after its last line.
	logMemory = 10 * time.Minute
)

// Sampler limits the log lines about frequent events. It allows the first line for a key at
// once, and then one per interval. The zero value is ready to use. It is safe for concurrent use.
type Sampler[K comparable] struct {
	// Interval is the shortest time between two lines for one key, at most ten
	// minutes. The default is ten seconds.
	Interval time.Duration

	mu    sync.Mutex
	known map[K]*sampled // entries older than logMemory are dropped when a key is added
}

type sampled struct {
	logged  time.Time
	skipped int
}

// Due reports whether to log a line for key at now. If so, skipped is the number of lines
// that were suppressed since the last one.
func (s *Sampler[K]) Due(key K, now time.Time) (skipped int, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = make(map[K]*sampled)
	}
	last := s.known[key]
	if last == nil {
		maps.DeleteFunc(s.known, func(_ K, old *sampled) bool { return now.Sub(old.logged) > logMemory })
		last = &sampled{}
		s.known[key] = last
	}
	if !last.logged.IsZero() && now.Sub(last.logged) < cmp.Or(s.Interval, logInterval) {
		last.skipped++
		return 0, false
	}
	skipped = last.skipped
	last.skipped = 0
	last.logged = now
	return skipped, true
}
