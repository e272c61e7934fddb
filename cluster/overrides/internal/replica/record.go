package replica

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Never is the expiry of a permanent override.
const Never = time.Duration(math.MaxInt64)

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

// state says whether a record applies.
type state uint8

const (
	inForce state = iota
	// A dormant record has passed an expiry that is only an estimate. It does not apply. But it stays on
	// disk, and peers are not told that it has ended, because the estimate may come from a wrong clock.
	dormant
	// A tombstone is the record of an override that was removed or has expired.
	tombstone
	states
)

// record is the newest update of one subject, as a node holds it in memory.
type record struct {
	version
	state  state
	serial serial // zero if release 0.6 or earlier has stored this copy, or has passed it on
	value  []byte // nil unless it is in force
	// expires is when the override ends or has ended, or Never.
	expires time.Duration
	// estimated is set if expires depends on a system clock, which told how long a node was stopped.
	estimated bool
	// displaced is set if the node has refused a peer's update because this record has a higher version.
	displaced bool
	// since is when the record became dormant or a tombstone.
	since time.Duration
	// change is the record's number in the change log.
	change uint64
}

// supersedes reports whether r wins against another record of its subject.
func (r *record) supersedes(o *record) bool {
	if r.version != o.version {
		return r.newerThan(o.version)
	}
	// A node that has lost its latest data can give a second override the same version, if its clock is
	// behind the counter. That happens in another run, so the serial numbers tell the two apart.
	bothNumbered := r.serial != (serial{}) && o.serial != (serial{})
	return bothNumbered && r.serial.process > o.serial.process
}

// update is a record as it is sent to peers or stored. It has durations instead of times,
// because clocks differ between nodes and runs.
type update struct {
	subject limiter.Subject
	version
	serial serial
	value  []byte
	// left is how long the override stays in force, or 0 if it is permanent.
	left      time.Duration
	estimated bool
	// ended is set for a tombstone, and age is then the time since the override ended.
	ended bool
	age   time.Duration
}

// toUpdate converts r to an update whose durations are relative to now. It reports false if r is
// dormant by then, because the node has nothing to tell about such a record.
func (r *record) toUpdate(subject limiter.Subject, now time.Duration) (update, bool) {
	u := update{subject: subject, version: r.version}
	switch {
	case r.state == tombstone:
		u.ended = true
		u.age = max(0, now-r.since)
	case r.state == dormant, r.estimated && r.expires <= now:
		return update{}, false
	case r.expires <= now: // expired, but not yet swept
		u.ended = true
		u.age = now - r.expires
	default:
		u.serial = r.serial
		u.value = r.value
		u.estimated = r.estimated
		if r.expires != Never {
			u.left = r.expires - now
		}
	}
	return u, true
}

// toRecord converts u, received at now, to a record.
func (u *update) toRecord(now time.Duration) *record {
	if u.ended {
		return &record{version: u.version, state: tombstone, since: now - u.age}
	}
	r := &record{version: u.version, serial: u.serial, value: u.value, expires: Never}
	if u.left > 0 {
		r.expires = now + u.left
		r.estimated = u.estimated
	}
	return r
}
