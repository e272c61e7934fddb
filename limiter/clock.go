package limiter

import "sync/atomic"

// maxClockLag is how far, in ns, a tableClock may lag behind the latest call.
const maxClockLag = 1_000_000

// tableClock is the approximate latest time of any call on a table. Each shard tracks its
// own time exactly, and uses tableClock to keep up with the others. It is written at most
// once per maxClockLag, because an exact maximum would make all calls contend for one cache
// line.
type tableClock struct {
	mono, wall atomic.Int64
	// setBack is the Instant.Mono of the last [Table.SetBack].
	setBack atomic.Int64
}

func (m *tableClock) init() {
	m.mono.Store(minClock)
	m.wall.Store(minClock)
	m.setBack.Store(minClock - 1)
}

// advance returns the latest of now, a shard's clock and m. It updates m if m lags by more
// than maxClockLag.
func (m *tableClock) advance(now, clock Instant) Instant {
	if now.Mono <= m.setBack.Load() {
		now.Wall = minClock // it may have been read before the clock was corrected
	}
	return Instant{
		Mono: advanceClock(now.Mono, clock.Mono, &m.mono),
		Wall: advanceClock(now.Wall, clock.Wall, &m.wall),
	}
}

// advanceClock implements tableClock.advance for either Mono or Wall.
func advanceClock(now, clock int64, mark *atomic.Int64) int64 {
	seen := mark.Load()
	now = max(now, clock, seen)
	for now-seen > maxClockLag && !mark.CompareAndSwap(seen, now) {
		seen = mark.Load()
	}
	return now
}

// SetBack sets the table's wall time to now.Wall, even if earlier calls passed a later
// time. Call it after correcting the clock. The table then ignores the Wall of any instant
// that is not after now.Mono. Counters stay in their current windows.
func (t *Table) SetBack(now Instant) {
	now = now.clamp()
	for i := range t.shards {
		t.shards[i].mu.Lock()
	}
	t.clock.setBack.Store(now.Mono)
	t.clock.wall.Store(now.Wall)
	for i := range t.shards {
		t.shards[i].clock.Wall = now.Wall
		t.shards[i].mu.Unlock()
	}
}
