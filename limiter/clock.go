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

// advance returns the time at which to decide a call, so that time never runs backward: the
// latest of now, shardTime and the table's time. It updates the table's time if that lags by
// more than maxClockLag.
func (m *tableClock) advance(now, shardTime Instant) Instant {
	if now.Mono <= m.setBack.Load() {
		now.Wall = minClock // it may have been read before the clock was corrected
	}
	return Instant{
		Mono: advanceClock(now.Mono, shardTime.Mono, &m.mono),
		Wall: advanceClock(now.Wall, shardTime.Wall, &m.wall),
	}
}

// advanceClock implements tableClock.advance for either Mono or Wall.
func advanceClock(now, shardTime int64, tableTime *atomic.Int64) int64 {
	seen := tableTime.Load()
	now = max(now, shardTime, seen)

	for now-seen > maxClockLag {
		if tableTime.CompareAndSwap(seen, now) {
			break
		}
		seen = tableTime.Load()
	}
	return now
}

// SetBack sets the table's wall time to now.Wall, even if earlier calls passed a later
// time. Call it after correcting the clock. The table then ignores the Wall of any instant
// that is not after now.Mono. Counters stay in their current windows.
func (t *Table) SetBack(now Instant) {
	now = now.clamp()

	// All shards are locked at once. Otherwise a call on a shard that still has the later time would
	// write that to the table's clock again.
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
