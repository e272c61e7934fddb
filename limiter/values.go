package limiter

import (
	"cmp"
	"maps"
	"time"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/keyspace"
)

const (
	// A value takes entriesPerValue of MaxKeys, and one more for every bytesPerEntry of its data.
	entriesPerValue = 2
	bytesPerEntry   = 64
	// tombstoneLife is the longest that a deletion is remembered, in ms.
	tombstoneLife = 5 * 60 * 1000
	// valueSample is how many live values one sweep of a shard examines.
	valueSample = 32
)

// storedValue is the value of a Redis key. If its Kind is Missing, it is a tombstone: until End, it
// keeps a merge from bringing back an older value, such as a lock that was released.
type storedValue struct {
	keyspace.Value
	// written is the Instant.Wall of the last write. Each write raises it, whatever the clock says.
	written int64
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
	return entriesPerValue + len(v.Data)/bytesPerEntry
}

// valueStore holds the values of a shard. A live value hides a plain counter of its key.
type valueStore struct {
	byKey map[Subject]*storedValue
	// peak is the most keys that byKey has had. A map never shrinks.
	peak int
}

// findValue returns the value or tombstone of key, which may have ended, or nil.
func (s *shard) findValue(key Subject) *storedValue {
	if s.values == nil {
		return nil
	}
	return s.values.byKey[key]
}

// liveValue returns the value of key, which is missing if key is a plain counter.
func (s *shard) liveValue(now Instant, key Subject) keyspace.Value {
	if v := s.findValue(key); v != nil {
		return v.At(now.Wall)
	}
	return keyspace.Value{}
}

// writeValue replaces the value or plain counter of key with v, even if that exceeds the table's
// bound. If touched is set, only the end of its maximum life has changed.
func (s *shard) writeValue(now Instant, key Subject, v keyspace.Value, touched bool) {
	next := storedValue{v, now.Wall}
	switch old := s.findValue(key); {
	case old == nil:
	case touched:
		next.written = old.written
	default:
		next.written = max(now.Wall, old.written+1)
		if v.Kind == keyspace.Missing && s.budget.used.Load() < s.budget.limitOf(OriginRedis)/2 { // tombstones never fill a table
			next.End = min(old.End, now.Wall/int64(time.Millisecond)+tombstoneLife)
		}
	}
	s.removeCounter(key)
	s.setValue(key, next)
	s.changes.addValue(key)
}

// removeCounter deletes the plain counter of key, if it has one.
func (s *shard) removeCounter(key Subject) {
	if at := s.slots.find(slotKeyOf(key, counter.Tag), counterAlgorithm); at >= 0 {
		s.markDirty(s.slots.at(at))
		s.remove(at)
	}
}

// setValue stores v, or removes key if v.End is 0, and accounts for the change in size.
func (s *shard) setValue(key Subject, v storedValue) {
	old, growth := s.findValue(key), entriesOf(&v.Value)
	if old != nil {
		growth -= entriesOf(&old.Value)
	}
	switch {
	case old != nil && v.End == 0:
		if delete(s.values.byKey, key); len(s.values.byKey) == 0 {
			s.values = nil
		}
	case old != nil:
		*old = v
	case v.End != 0:
		if s.values == nil {
			s.values = &valueStore{byKey: make(map[Subject]*storedValue)}
		}
		s.values.byKey[key] = new(v)
		s.values.peak = max(s.values.peak, len(s.values.byKey))
	}
	if growth != 0 {
		s.budget.add(growth)
		s.budget.entries[OriginRedis].Add(int64(growth))
	}
}

// allValues returns the shard's values and tombstones, for iteration.
func (s *shard) allValues() map[Subject]*storedValue {
	if s.values == nil {
		return nil
	}
	return s.values.byKey
}

// mergeValue stores v unless the shard has a later write. An incremental state always overwrites.
func (s *shard) mergeValue(now Instant, v *keyedValue, incremental bool) {
	if old := s.findValue(v.key); !incremental && old != nil && !old.ended(now) && !v.outranks(old) {
		return
	}
	if v.At(now.Wall).Kind != keyspace.Missing {
		s.removeCounter(v.key)
	}
	s.setValue(v.key, v.storedValue)
	s.changes.addValue(v.key)
}

// sweepValues removes ended values from a sample, since iteration starts at a random place.
// The more it finds, the longer it goes on. It returns their number.
func (s *shard) sweepValues(now Instant) (dropped int) {
	live := 0
	for key, v := range s.allValues() {
		if v.ended(now) {
			s.setValue(key, storedValue{})
			dropped++
		} else {
			live++
		}
		if live >= valueSample+8*dropped || live+dropped >= 4*maxVisit {
			break
		}
	}
	if b := s.values; b != nil && len(b.byKey) < b.peak/4 {
		b.byKey, b.peak = maps.Collect(maps.All(b.byKey)), len(b.byKey)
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
