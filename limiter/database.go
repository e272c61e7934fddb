package limiter

import (
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A fingerprint does not tell which Redis database a key is in, so each key is labeled for FLUSHDB.
// A plain counter has no pace, and keeps its label in that field.

func (e *cell) isRedisCounter() bool {
	return e.origin() == OriginRedis && e.algorithm() == counterAlgorithm && isCounter(&e.state)
}

// labelCounter records the database of a plain counter, if the caller knows it.
func (e *cell) labelCounter(database keyspace.Database) {
	if database != keyspace.NoDatabase {
		e.pace = pace(database)
	}
}

// labelValue records the database of a value, if the caller knows it.
func (s *shard) labelValue(key Subject, database keyspace.Database) {
	v, found := s.findValue(key)
	if found && database != keyspace.NoDatabase && v.database != uint8(database) {
		v.database = uint8(database)
		s.setValue(key, v)
		s.changes.addValue(key)
	}
}

// flush deletes the Redis keys that match selects from one database, or from all.
func (s *shard) flush(database keyspace.Database, match func(lo uint64) bool) {
	all := database == keyspace.NoDatabase
	for i := range s.cells.len() {
		e := s.cells.at(i)
		if !s.cells.full(i) || !e.isRedisCounter() {
			continue
		}
		inDatabase := all || e.pace == pace(database)
		if inDatabase && match(e.id.lo) {
			s.markDirty(e)
			s.remove(i)
		}
	}

	for key, v := range s.allValues() {
		inDatabase := all || v.database == uint8(database)
		if v.Kind != keyspace.Missing && inDatabase && match(key.Lo) {
			s.evictValue(key)
		}
	}
}

// evictValue deletes a value here and on the replicas. It leaves no tombstone, which would take room.
func (s *shard) evictValue(key Subject) {
	s.setValue(key, storedValue{})
	s.changes.addValue(key)
}
