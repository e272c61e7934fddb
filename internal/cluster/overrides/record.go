package overrides

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// tombstoneLife is how long the record of a removed or expired override is kept. A node
	// that was disconnected for less time cannot bring the override back.
	tombstoneLife = 24 * time.Hour
	// maxTombstones bounds the number of such records. Beyond it, the oldest are deleted
	// early.
	maxTombstones = 20_000
)

// version orders the updates of one subject. The highest wins.
type version struct {
	counter uint64
	node    string // the node that made the update; breaks ties
}

func (v version) newerThan(o version) bool {
	if v.counter != o.counter {
		return v.counter > o.counter
	}
	return v.node > o.node
}

// record is the newest update of one subject, as a node holds it in memory. Within one version
// it can only change from in force to ended.
type record struct {
	version
	value []byte // nil once it has ended
	// expires is when the override ends by this node's clock, or zero if it is permanent. It
	// is fixed when the node first receives the version.
	expires time.Time
	// ended is when the override was removed or expired, or zero while it is in force.
	ended time.Time
	// change is the record's number in the change log.
	change uint64
}

func (r *record) inForce() bool { return r.ended.IsZero() }

// end turns r into a tombstone.
func (r *record) end(at time.Time) {
	r.ended = at
	r.value = nil
	r.expires = time.Time{}
}

// update is a record as it is sent to peers or stored. It has durations instead of times,
// because clocks differ between nodes and runs.
type update struct {
	subject limiter.Subject
	version
	value []byte
	// left is how long the override stays in force, or 0 if it is permanent.
	left time.Duration
	// ended is set for a tombstone, and age is then the time since the override ended.
	ended bool
	age   time.Duration
}

// toUpdate converts r to an update whose durations are relative to now.
func (r *record) toUpdate(subject limiter.Subject, now time.Time) update {
	s := update{subject: subject, version: r.version, value: r.value}
	switch {
	case !r.inForce():
		s.ended = true
		s.age = max(0, now.Sub(r.ended))
	case !r.expires.IsZero():
		s.left = r.expires.Sub(now)
		if s.left <= 0 { // expired, but not yet swept
			s.ended = true
			s.age = -s.left
			s.left = 0
			s.value = nil
		}
	}
	return s
}

// toRecord converts s, received at now, to a record.
func (s *update) toRecord(now time.Time) record {
	r := record{version: s.version}
	if s.ended {
		r.ended = now.Add(-s.age)
		return r
	}
	r.value = s.value
	if s.left > 0 {
		r.expires = now.Add(s.left)
	}
	return r
}

// elapse ages s by d, and turns it into a tombstone if it expires in that time.
func (s *update) elapse(d time.Duration) {
	switch {
	case s.ended:
		s.age += d
	case s.left == 0:
	case s.left > d:
		s.left -= d
	default:
		s.ended = true
		s.age = d - s.left
		s.left = 0
		s.value = nil
	}
}
