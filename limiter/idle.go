package limiter

import (
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// Redis keys without an expiry would fill any table in the end. So when their room runs low, sweeps
// evict the idle ones. The fuller the room, the shorter the time that a key may be idle. That evicts
// the oldest first without ordering the keys.
const (
	// lowFill and highFill are fractions of the room for Redis keys. Eviction begins at lowFill, where
	// a key may be idle for longestIdle. That time falls linearly to shortestIdle at highFill, which
	// is below the 90% at which an operator is alerted.
	lowFill  = 0.75
	highFill = 0.85

	longestIdle = 366 * 24 * time.Hour
	// shortestIdle keeps a flood of new keys from resetting the limits that are in use.
	shortestIdle = 24 * time.Hour

	// samplesPerEviction is how many more values a sweep examines for each one that it evicts.
	samplesPerEviction = 8
)

// idleLimit returns how long a Redis key without an expiry may be idle, or false if there is no limit.
func (t *Table) idleLimit() (time.Duration, bool) {
	size := t.budget.limit
	if t.budget.hasPolicyReserve() {
		size -= size / 2
	}
	fill := 1 - float64(t.Room(OriginRedis))/float64(size)
	if fill < lowFill || t.Entries(OriginRedis) == 0 {
		return 0, false
	}

	// slack falls from 1 at lowFill to 0 at highFill.
	slack := max(highFill-fill, 0) / (highFill - lowFill)
	return shortestIdle + time.Duration(slack*float64(longestIdle-shortestIdle)), true
}

// evictIdle locks s, and evicts idle Redis keys from n cells, starting at from. With the first cell,
// it also examines a sample of the values. It returns the number of keys evicted.
func (t *Table) evictIdle(s *shard, now Instant, from, n int) (evicted int) {
	limit, limited := t.idleLimit()
	if !limited {
		return 0
	}

	cutoff := (time.Duration(now.Wall) - limit).Milliseconds()
	evictable := func(lo uint64, key keyspace.CounterState) bool {
		lastUse, hasNoExpiry := key.LastUse(now.Wall)
		idle := hasNoExpiry && lastUse < cutoff

		// A closed partition is a replica. It must keep what its owner keeps, and the owner may
		// have more room.
		return idle && t.partitions.isOpen(t.partitions.of(lo))
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if from == 0 {
		evicted = s.evictValues(evictable)
	}

	for i := from; i < min(from+n, s.cells.len()); i++ {
		e := s.cells.at(i)
		if s.cells.full(i) && e.isRedisCounter() && evictable(e.id.lo, unpackCounter(e.state)) {
			s.markDirty(e)
			s.remove(i)
			evicted++
		}
	}
	return evicted
}

// evictValues evicts from a random sample of the values. The more it finds, the longer it goes on.
func (s *shard) evictValues(evictable func(lo uint64, key keyspace.CounterState) bool) (evicted int) {
	examined := 0
	for key, v := range s.allValues() {
		if evictable(key.Lo, v.Counter()) {
			s.evictValue(key)
			evicted++
		}
		examined++
		if examined >= min(valueSample+samplesPerEviction*evicted, maxVisit) {
			break
		}
	}
	return evicted
}
