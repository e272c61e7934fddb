package replica

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// clockMargin is how far, in ms, the removal of an unknown override is dated back. So it does not end one
// that is set just afterwards at a node whose clock is a little behind.
const clockMargin = 50

// Stamp places a change among all others.
type Stamp struct {
	version
	at uint64 // Unix ms
}

// Stamp returns a version above any that this node has seen. Its counter is at least the cluster's time, so
// that a node that has lost or missed a record still supersedes it.
func (r *Replica) Stamp(clusterTime time.Time) Stamp {
	at := uint64(max(0, clusterTime.UnixMilli()))
	r.counter = max(r.counter+1, at)
	return Stamp{version{r.counter, r.config.Node}, at}
}

// Counter returns the version counter of an override that is set with s.
func (s Stamp) Counter() uint64 { return s.counter }

// Change is what one command of an operator changes. The zero value changes nothing.
type Change struct {
	updates []update
	// ended has the overrides that the updates replace.
	ended []serialRange
}

// PrepareSet adds an override to c. If left is 0, it is permanent.
func (r *Replica) PrepareSet(c *Change, s Stamp, subject limiter.Subject, value []byte, left time.Duration) {
	u := update{subject: subject, version: s.version, value: slices.Clone(value), left: min(left, MaxLife)}
	if r.isOvertaken(&u) {
		return
	}
	if !r.isConfined(value) {
		u.serial = r.issueSerial()
	}
	r.prepare(c, &u)
}

// PrepareRemove adds the removal of an override to c, and reports whether this node has one in force.
func (r *Replica) PrepareRemove(c *Change, s Stamp, subject limiter.Subject) (found bool) {
	removal := update{subject: subject, version: s.version, ended: true}
	held := r.records[subject]
	switch {
	case held != nil && held.state != tombstone:
		found = held.state == inForce
	case held != nil || r.tally[tombstone] < MaxTombstones/2:
		// An earlier change may still be waiting at another node, and must not take effect afterwards.
		removal.counter = max(s.at, clockMargin+1) - clockMargin
	default:
		return false // the tombstones of known overrides need the room
	}
	if !r.isOvertaken(&removal) {
		r.prepare(c, &removal)
	}
	return found
}

// isOvertaken reports whether the node has a later record than u, which u must not replace on disk.
func (r *Replica) isOvertaken(u *update) bool {
	held := r.records[u.subject]
	return held != nil && held.newerThan(u.version)
}

func (r *Replica) prepare(c *Change, u *update) {
	c.updates = append(c.updates, *u)

	// The end of the replaced override is stored in the same write. After a crash, nothing else would
	// tell its serial number.
	if s, found := r.endOf(u.subject, r.records[u.subject], u.counter); found {
		c.ended = append(c.ended, s)
	}
}

// Records returns what the caller must store before it commits c.
func (c *Change) Records(wall time.Time) map[string][]byte {
	records := make(map[string][]byte, len(c.updates)+len(c.ended))
	for i := range c.updates {
		records[recordKey(c.updates[i].subject)] = encodeRecord(wall, &c.updates[i])
	}
	for i := range c.ended {
		records[rangeKey(c.ended[i].start())] = encodeRange(&c.ended[i])
	}
	return records
}

// Commit applies c, whose records were stored as of now.
func (r *Replica) Commit(now time.Duration, c *Change) {
	r.noteOwn(c.updates)
	for i := range c.updates {
		u := &c.updates[i]
		r.apply(now, u)
		if held := r.records[u.subject]; held != nil && held.version == u.version {
			delete(r.unsaved, u.subject)
		}
	}
	for i := range c.ended {
		r.markRangesUnsaved(c.ended[i].start()) // it may have become a part of a longer range
	}
	r.endStep()
}
