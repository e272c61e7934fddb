package limiter

import "sync/atomic"

// markLag is how far, in ns, a table's mark may be behind its latest call.
const maxClockLag = 1_000_000

// mark is the latest time that calls have brought to a table. A shard knows
// exactly what its own calls brought; through the mark it learns of the
// others'. Written at most once in markLag, its cache line is shared by all
// processors nearly always, where an exact maximum would be fought over by
// every call.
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

// after returns the latest of now, clock and the mark, and advances the mark
// if that is too far ahead of it.
func (m *tableClock) advance(now, clock Instant) Instant {
	if now.Mono <= m.setBack.Load() {
		now.Wall = minClock // it may have been read before the clock was corrected
	}
	return Instant{
		Mono: advanceClock(now.Mono, clock.Mono, &m.mono),
		Wall: advanceClock(now.Wall, clock.Wall, &m.wall),
	}
}

func advanceClock(now, clock int64, mark *atomic.Int64) int64 {
	seen := mark.Load()
	now = max(now, clock, seen)
	for now-seen > maxClockLag && !mark.CompareAndSwap(seen, now) {
		seen = mark.Load()
	}
	return now
}

// SetBack makes now.Wall the table's time for windows, even if calls have brought a later
// one. It is for a caller that has corrected its clock. From then on the table ignores the
// Wall of any instant that is not after now.Mono. Counters stay in the windows they are in.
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
