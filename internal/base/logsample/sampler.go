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
	known map[K]*sampled[K] // entries older than logMemory are dropped when a key is added
	// latest is the entry that was used last. It spares a burst of one event the hashing.
	latest *sampled[K]
}

type sampled[K comparable] struct {
	key     K
	logged  time.Time
	skipped int
}

// Due reports whether to log a line for key at now. If so, skipped is the number of lines
// that were suppressed since the last one.
func (s *Sampler[K]) Due(key K, now time.Time) (skipped int, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest == nil || s.latest.key != key {
		s.latest = s.entryLocked(key, now)
	}
	last := s.latest
	if !last.logged.IsZero() && now.Sub(last.logged) < cmp.Or(s.Interval, logInterval) {
		last.skipped++
		return 0, false
	}
	skipped = last.skipped
	last.skipped = 0
	last.logged = now
	return skipped, true
}

func (s *Sampler[K]) entryLocked(key K, now time.Time) *sampled[K] {
	if s.known == nil {
		s.known = make(map[K]*sampled[K])
	}
	entry := s.known[key]
	if entry == nil {
		maps.DeleteFunc(s.known, func(_ K, old *sampled[K]) bool { return now.Sub(old.logged) > logMemory })
		entry = &sampled[K]{key: key}
		s.known[key] = entry
	}
	return entry
}
