package limiter

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// For Redis's WATCH, the version of a key is the time of its last write. Comparing contents is not
// enough: if another client decrements a count and increments it again, the count looks unchanged,
// although the watching client may have read it in between.
//
// Only values and tombstones have that time. So a watched plain counter becomes a value, and a
// watched missing key gets a tombstone. Both are replicated and handed off as usual, and the table
// keeps no list of watchers.

// missingWatchLife is how long a missing key can be watched. After that, it counts as changed.
const missingWatchLife = time.Minute

// watch replies with the versions of the keys of p.
func (s *shard) watch(now Instant, tag uint64, p *keyspace.Program) error {
	p.Reply = p.Reply[:0]
	for _, hi := range p.Keys {
		key := Subject{Hi: hi, Lo: tag}
		if _, found := s.findValue(key); !found {
			// This only tests for room. giveVersion takes the entries, and ignores the bound.
			if !s.budget.reserveIn(redisAccount, entriesPerValue) {
				return ErrFull
			}
			s.budget.release(entriesPerValue)
		}

		s.giveVersion(now, key)
		v, _ := s.findValue(key)
		p.Reply = binary.LittleEndian.AppendUint64(p.Reply, uint64(v.written))
	}
	p.Status = keyspace.Done
	return nil
}

// giveVersion makes sure that key has a live value or tombstone.
func (s *shard) giveVersion(now Instant, key Subject) {
	if s.liveValue(now, key).Kind != keyspace.Missing {
		return
	}

	// A plain counter has no time of its last write, so it becomes a value.
	if count := s.loadKey(now, key); count.Kind != keyspace.Missing {
		s.writeValue(now, key, count, false)
		return
	}

	// A live tombstone keeps its version, because others may be watching it.
	tombstone, found := s.findValue(key)
	if !found || tombstone.ended(now) {
		tombstone = storedValue{written: nextWritten(now, tombstone.written)}
	}
	watchEnd := (time.Duration(now.Wall) + missingWatchLife).Milliseconds()
	tombstone.End = max(tombstone.End, watchEnd)

	s.setValue(key, tombstone)
	s.changes.addValue(key)
}

// noteCounterWritten changes the version of a key that was missing, and is now a plain counter.
func (s *shard) noteCounterWritten(now Instant, key Subject) {
	if tombstone, found := s.findValue(key); found && !tombstone.ended(now) {
		tombstone.written = nextWritten(now, tombstone.written)
		s.setValue(key, tombstone)
		s.changes.addValue(key)
	}
}

// watchedKeyChanged reports whether a key of p no longer has the version that p expects.
func (s *shard) watchedKeyChanged(now Instant, tag uint64, p *keyspace.Program) bool {
	for i, version := range p.Versions {
		v, found := s.findValue(Subject{Hi: p.Keys[i], Lo: tag})
		if !found || v.ended(now) || uint64(v.written) != version {
			return true
		}
	}
	return false
}
