package replica

import (
	"cmp"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// hasEnded reports whether the override in held is known to have been replaced, removed or to have expired.
func (r *Replica) hasEnded(subject limiter.Subject, held *record) bool {
	if held.serial != (serial{}) && r.ended.find(held.serial) != nil {
		return true
	}
	// The node that saw it end may have had it without a serial number; see record.serial.
	return r.ended.find(derivedSerial(subject, held.version)) != nil
}

// endOf returns the range which says that the override in held has ended, through an update with the given
// counter. It reports false if there is nothing to say.
func (r *Replica) endOf(subject limiter.Subject, held *record, counter uint64) (serialRange, bool) {
	// A confined record applies again if the node returns to its cluster.
	if held == nil || held.state == tombstone || r.isConfined(held.value) {
		return serialRange{}, false
	}
	s := cmp.Or(held.serial, derivedSerial(subject, held.version))
	return rangeOf(s, max(held.counter, counter)), true
}

// retire notes that the override that this node holds for subject has ended, through an update with the
// given counter.
func (r *Replica) retire(subject limiter.Subject, counter uint64) {
	if s, found := r.endOf(subject, r.records[subject], counter); found {
		r.addEnded(s)
	}
}

// addEnded adds a range to the ended serial numbers, and has it sent to the peers and saved. It reports
// whether the range was news.
func (r *Replica) addEnded(s serialRange) bool {
	if r.ended.covers(s) {
		return false
	}
	r.counter = max(r.counter, s.counter)
	r.noteIssued(serial{s.process, s.last})
	joined, replaced := r.ended.add(s)
	r.logRange(joined)
	r.markRangesUnsaved(joined.start())
	r.markRangesUnsaved(replaced...)
	return true
}

// dropEnded deletes the overrides that are known to have ended. They leave no tombstone of their version,
// because it could displace a later override whose node had a slower clock.
func (r *Replica) dropEnded(now time.Duration) {
	ended := r.subjectsWhere(func(subject limiter.Subject, held *record) bool {
		return held.state != tombstone && r.hasEnded(subject, held)
	})
	for _, subject := range ended {
		if !r.records[subject].displaced {
			r.drop(subject)
			continue
		}
		// A peer has sent such an override, and this node has refused it. A tombstone of the lowest version
		// ends nothing, and makes that peer send its record again.
		r.put(subject, &record{version: version{1, r.config.Node}, state: tombstone, since: now})
	}
}

// passOnCounter makes sure that later members learn of the counter of a record that this node stops sending.
//
// Suppose that the record was made while a clock was a year ahead, and that a stopped node still has it.
// A member that joins later must number its changes above it, or they would lose when that node returns.
func (r *Replica) passOnCounter(counter uint64) {
	if counter > r.ended.newest {
		r.addEnded(rangeOf(serial{}, counter)) // no override has this serial number
	}
}
