package limiter

import (
	"cmp"
	"iter"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

const (
	// A value takes entriesPerValue of MaxKeys, and one more for every bytesPerEntry of its contents.
	entriesPerValue = 2
	bytesPerEntry   = 64
	// tombstoneLife is the longest that a deletion is remembered, in ms.
	tombstoneLife = 5 * 60 * 1000
	// valueSample is how many live values one sweep of a shard examines.
	valueSample = 32
	// valueSampleGrowth is how many more it examines for each ended value that it finds.
	valueSampleGrowth = 8
	// maxValuesSwept bounds the values, live or ended, that one sweep examines.
	maxValuesSwept = 4 * maxVisit
)

// storedValue is the value of a Redis key. If its Kind is Missing, it is a tombstone: until End, it
// keeps a merge from bringing back an older value, such as a lock that was released.
type storedValue struct {
	keyspace.Value
	// written is the Instant.Wall of the last write. Each write raises it, whatever the clock says.
	// It is a multiple of writtenStep.
	written int64
	// database is the number of the key's Redis database plus one, or 0 if that is unknown.
	database uint8
}

// writtenStep leaves room for the database in the encoding of storedValue.written.
const writtenStep = 32

// nextWritten returns the storedValue.written of a write that follows the given one.
func nextWritten(now Instant, previous int64) int64 {
	return max(now.Wall, previous+writtenStep) &^ (writtenStep - 1)
}

func (v *storedValue) ended(now Instant) bool { return v.End <= now.Wall/int64(time.Millisecond) }

// outranks reports whether a merge keeps v rather than other. Only a script knows whether a number
// counts up or down, so the later write wins.
func (v *storedValue) outranks(other *storedValue) bool {
	return cmp.Or(cmp.Compare(v.written, other.written), cmp.Compare(v.End, other.End)) > 0
}

// entriesOf returns how much of MaxKeys a value or tombstone takes.
func entriesOf(v *keyspace.Value) int {
	if v.End == 0 {
		return 0
	}
	return entriesPerValue + v.Memory()/bytesPerEntry
}

// findValue returns a copy of the value or tombstone of key, which may have ended.
func (s *shard) findValue(key Subject) (v storedValue, found bool) {
	if s.values == nil {
		return v, false
	}
	r := s.values.byKey[key]
	if r == nil {
		return v, false
	}
	return s.values.unpack(key, r), true
}

// liveValue returns the value of key, which is missing if key is a plain counter.
func (s *shard) liveValue(now Instant, key Subject) keyspace.Value {
	v, _ := s.findValue(key)
	return v.At(now.Wall)
}

// writeValue replaces the value or plain counter of key with v, even if that exceeds the table's
// bound. onlyProlonged says that nothing but the end of its maximum life has changed.
func (s *shard) writeValue(now Instant, key Subject, v keyspace.Value, onlyProlonged bool) {
	old, found := s.findValue(key)
	next := storedValue{Value: v, written: nextWritten(now, old.written), database: old.database}
	switch {
	case !found:
	case onlyProlonged:
		// A read must not make this value win a merge against a write on another node.
		next.written = old.written
	case v.Kind == keyspace.Missing && s.hasRoomForTombstone():
		next.End = min(old.End, now.Wall/int64(time.Millisecond)+tombstoneLife)
	}
	s.removeCounter(key)
	s.setValue(key, next)

	// A delta needs the old version on the replicas, which may have swept it if it has ended.
	canSendDelta := old.Tree != nil && v.Tree != nil && old.Kind == v.Kind && !old.ended(now)
	if canSendDelta {
		s.changes.addValueEdit(key, &old)
	} else {
		s.changes.addValue(key)
	}
}

// hasRoomForTombstone reports whether the table uses less than half of what Redis keys may fill.
// Beyond that a deletion is not remembered, so tombstones never fill a table.
func (s *shard) hasRoomForTombstone() bool {
	if s.budget.groups != nil {
		return s.budget.entries[OriginRedis].Load() < s.budget.room(OriginRedis)
	}
	return s.budget.used.Load() < s.budget.limit/2
}

// removeCounter deletes the plain counter of key, if it has one.
func (s *shard) removeCounter(key Subject) {
	if at := s.cells.find(cellKeyOf(key, keyspace.CounterTag), counterAlgorithm); at >= 0 {
		s.markDirty(s.cells.at(at))
		s.remove(at)
	}
}

// setValue stores v, or removes key if v.End is 0, and accounts for the change in size.
func (s *shard) setValue(key Subject, v storedValue) {
	s.budget.markUnsaved()
	growth := entriesOf(&v.Value)
	if v.End != 0 {
		if s.values == nil {
			s.values = &valueStore{byKey: make(map[Subject]*valueRecord)}
		}
		replaced := s.values.put(key, &v)
		growth -= replaced
	} else if old, found := s.findValue(key); found {
		growth -= entriesOf(&old.Value)
		delete(s.values.byKey, key)
		delete(s.values.large, key)
		if len(s.values.byKey) == 0 {
			s.values = nil
		}
	}
	if invariants.Enabled && s.values != nil {
		s.values.checkInvariants(key)
	}

	if growth != 0 {
		s.budget.add(growth)
		s.budget.entries[OriginRedis].Add(int64(growth))
		s.count(redisAccount, growth)
	}
}

// valueCount returns the number of the shard's values and tombstones.
func (s *shard) valueCount() int {
	if s.values == nil {
		return 0
	}
	return len(s.values.byKey)
}

// allValues yields the shard's values and tombstones. The caller may change or remove them meanwhile.
func (s *shard) allValues() iter.Seq2[Subject, storedValue] {
	return func(yield func(Subject, storedValue) bool) {
		b := s.values
		if b == nil {
			return
		}
		for key, r := range b.byKey {
			if !yield(key, b.unpack(key, r)) {
				return
			}
		}
	}
}

// mergeValue stores v, a value of p, unless the shard has a later write. The values of an
// incremental state are always stored.
func (s *shard) mergeValue(now Instant, v *keyedValue, p *snapshot) {
	if v.isDelta() {
		applied := s.applyDelta(now, v)
		if !applied {
			p.missed = true
		}
		return
	}

	old, found := s.findValue(v.key)
	ownWins := !p.incremental && found && !old.ended(now) && !v.outranks(&old)
	if ownWins {
		return
	}

	// Only a live value replaces a plain counter. A deleted key may have become a counter since.
	if v.At(now.Wall).Kind != keyspace.Missing {
		s.removeCounter(v.key)
	}
	s.setValue(v.key, v.storedValue)
	s.changes.addValue(v.key)
}

// sweepValues removes the ended values in a sample, and returns their number. The sample is random
// because the iteration of a map starts at a random place.
func (s *shard) sweepValues(now Instant) (dropped int) {
	live := 0
	for key, v := range s.allValues() {
		if v.ended(now) {
			s.setValue(key, storedValue{})
			dropped++
		} else {
			live++
		}
		if live >= valueSample+valueSampleGrowth*dropped || live+dropped >= maxValuesSwept {
			break
		}
	}
	if s.values != nil {
		s.values.shrink()
	}
	return dropped
}

// purgeValues deletes all values, and returns their number.
func (s *shard) purgeValues() (n int) {
	for key, v := range s.allValues() {
		if v.Kind != keyspace.Missing {
			n++
		}
		s.setValue(key, storedValue{})
		s.changes.addValue(key)
	}
	return n
}
