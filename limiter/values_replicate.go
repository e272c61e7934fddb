package limiter

import (
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A small value is replicated whole. For a large collection, the first write after a flush keeps the
// version that the replicas have, its base. The next flush sends the delta from the base to the current
// version, however many writes lie between them.

const (
	// maxBases bounds the versions of a value that are kept until the next flush.
	maxBases = 4
	// wholeTimePerByte limits a huge value to 10 MB a second if its replicas cannot apply deltas.
	wholeTimePerByte = 100 * time.Nanosecond
)

// addValueEdit records that the large collection old was replaced by another of its kind.
func (c *changes) addValueEdit(key Subject, old *storedValue) {
	if c == nil {
		return
	}
	o := c.other()
	if _, pending := o.values[key]; pending {
		return // it has a base already, or must go whole
	}
	addToSet(&o.values, key)
	if o.bases == nil {
		o.bases = make(map[Subject][]storedValue)
	}
	o.bases[key] = []storedValue{*old}
}

// addBases records that a full state has the current values of the subjects that match selects. A
// replica may then have either these or the earlier bases, so the flush sends a delta for each step.
func (s *shard) addBases(match func(lo uint64) bool) {
	if s.changes == nil || s.changes.others == nil {
		return
	}
	all := s.changes.others.bases
	for key, bases := range all {
		v, _ := s.findValue(key)
		switch {
		case !match(key.Lo) || v == bases[len(bases)-1]:
			// The full state gives the replicas no new version of this key.
		case v.Tree == nil || len(bases) == maxBases:
			delete(all, key) // without a base, the flush sends the whole value
		default:
			all[key] = append(bases, v)
		}
	}
}

// packValues adds the pending changes of values to the snapshots of their subjects. It returns the
// keys that must wait for a later flush.
func (s *shard) packValues(now Instant, c *otherChanges, snapshotOf func(lo uint64) *snapshot) (postponed []Subject) {
	for key := range c.values {
		p := snapshotOf(key.Lo)
		v, _ := s.findValue(key)
		switch {
		case p.takesEdits && v.Tree != nil && len(c.bases[key]) > 0:
			p.addDeltas(key, c.bases[key], v)
		case p.takesEdits || p.final || s.takeTurnToSendWhole(now, key, &v):
			p.values = append(p.values, keyedValue{key: key, storedValue: v})
		default:
			postponed = append(postponed, key)
		}
	}
	return postponed
}

// addDeltas adds the steps from the first base to the current version.
func (p *snapshot) addDeltas(key Subject, bases []storedValue, current storedValue) {
	for i := range bases {
		next := current
		if i+1 < len(bases) {
			next = bases[i+1]
		}
		p.values = append(p.values, keyedValue{key: key, storedValue: next, base: &bases[i]})
	}
}

// takeTurnToSendWhole reports whether this flush may send all of v. If so, it sets the time before
// which v is not sent whole again. A value of at most keyspace.MaxValueBytes never waits.
func (s *shard) takeTurnToSendWhole(now Instant, key Subject, v *storedValue) bool {
	if v.Tree == nil || v.Size() <= keyspace.MaxValueBytes {
		return true
	}
	large := s.values.large[key]
	if now.Mono < large.nextWhole {
		return false
	}
	large.nextWhole = now.Mono + int64(v.Size())*int64(wholeTimePerByte)
	return true
}

// applyDelta applies a decoded delta to a replica. It reports false if the replica lacks the base.
func (s *shard) applyDelta(now Instant, delta *keyedValue) bool {
	v, found := s.findValue(delta.key)
	switch {
	case !found:
		// The replica may have swept the value. Nothing is missing if the new version has ended too.
		return delta.ended(now)
	case v.written != delta.base.written:
		return v.written >= delta.written // then a full state has brought this change already
	}

	applied := v.ApplyDelta(delta.Data)
	if !applied {
		return false
	}
	v.Expires = delta.Expires
	v.End = delta.End
	v.written = delta.written
	v.database = delta.database
	s.setValue(delta.key, v)
	s.changes.addValue(delta.key)
	return true
}
