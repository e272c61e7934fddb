package replica

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// estimateMargin is how much later a peer's estimate of an expiry must be to replace this node's. Each copy
// ends later by its time in transit, so without a margin two nodes would keep extending an override.
const estimateMargin = time.Second

// Merge applies the output of another node's Since. On an error nothing has changed.
func (r *Replica) Merge(now time.Duration, b []byte) error {
	m, err := decodeMessage(b)
	if err != nil {
		return err
	}

	// The updates come first. They explain most ranges, which then need no search of all records.
	for _, u := range r.screen(m.cluster, m.updates) {
		r.apply(now, &u)
	}

	hasNewRanges := false
	for _, s := range m.ended {
		// Nodes that took back what they had to forget would pass it around without end.
		if s.counter > r.ended.forgotten && r.addEnded(s) {
			hasNewRanges = true
		}
	}
	if hasNewRanges {
		r.dropEnded(now)
	}
	r.endStep()
	return nil
}

// apply merges one update into the records.
func (r *Replica) apply(now time.Duration, u *update) {
	r.counter = max(r.counter, u.counter)
	r.noteIssued(u.serial)
	old := r.records[u.subject]
	next := u.toRecord(now)

	switch {
	case !u.ended && r.hasEnded(u.subject, next):
		// The sender was away. It learns of the end from this node's ranges.
		if old != nil {
			r.sendAgain(u.subject)
		}
	case old == nil && u.ended && u.age >= TombstoneLife:
		r.passOnCounter(u.counter) // the sender is about to delete the tombstone
	case old == nil:
		r.put(u.subject, next)
	case next.supersedes(old):
		r.retire(u.subject, u.counter)
		r.put(u.subject, next)
	case u.version == old.version && !old.supersedes(next):
		r.reconcile(u.subject, old, next)
	case old.state == dormant && !u.ended:
		// The sender would never hear of the dormant record, and the two would differ for good.
		r.put(u.subject, next)
	default:
		old.displaced = true
		r.sendAgain(u.subject)
	}
}

// sendAgain logs the record of subject for a peer that has missed it. A dormant record is never sent, so
// logging it would count as a change each time that the peer repeats its own.
func (r *Replica) sendAgain(subject limiter.Subject) {
	if r.records[subject].state != dormant {
		r.logRecord(subject)
	}
}

// reconcile merges a peer's copy of the very version that this node holds.
func (r *Replica) reconcile(subject limiter.Subject, own, theirs *record) {
	switch {
	case own.state == tombstone && theirs.state == tombstone:
	case own.state == tombstone:
		r.logRecord(subject) // for the sender, which has missed it
	case theirs.state == tombstone:
		r.retire(subject, theirs.counter)
		r.put(subject, theirs)
	case theirs.knowsExpiryBetterThan(own):
		if theirs.serial == (serial{}) {
			theirs.serial = own.serial
		}
		theirs.displaced = own.displaced
		r.put(subject, theirs)
	case own.state == inForce && own.serial == (serial{}) && theirs.serial != (serial{}):
		own.serial = theirs.serial
		r.put(subject, own)
	}
}

// knowsExpiryBetterThan compares two copies of one override. A copy that has been in running nodes ever since
// it was set knows the expiry. Of two estimates the later wins, so that one wrong clock ends nothing early.
func (r *record) knowsExpiryBetterThan(o *record) bool {
	if !o.estimated {
		return false
	}
	return !r.estimated || r.expires > o.expires+estimateMargin
}
