package overrides

import (
	"slices"
	"sort"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// Head returns the number of the newest change, or 0 if there is none. Overrides loaded from
// the store count as changes, so peers receive them too.
func (m *Overrides) Head() uint64 { return m.head.Load() }

// Since appends to b the records that changed after the given change number, oldest first. It
// appends at most limit bytes, except that the first record is always included. A peer that
// merges the output has every change up to upTo.
func (m *Overrides) Since(b []byte, after uint64, limit int) (out []byte, upTo uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	start := len(b)
	upTo = after
	b = append(b, overrideFormat)
	b = m.appendHeaderLocked(b)
	first := len(b)
	for _, c := range m.changes.since(after) {
		r := m.records[c.subject]
		if r == nil || r.change != c.number {
			continue // a later change has replaced this one
		}
		before := len(b)
		s := r.toUpdate(c.subject, now)
		b = appendUpdate(b, &s)
		if len(b)-start > limit && before > first {
			return b[:before], upTo
		}
		upTo = c.number
	}
	if len(b) == first {
		b = b[:start]
	}
	return b, m.changes.newest
}

// Merge applies the output of another node's Since. On an error nothing has changed.
func (m *Overrides) Merge(records []byte) error {
	updates, err := decodeUpdates(records)
	if err != nil {
		return err
	}
	m.mu.Lock()
	changed := m.applyLocked(m.screenLocked(updates), time.Now())
	m.mu.Unlock()
	m.notify(changed)
	return nil
}

// applyLocked merges updates into the map, and returns the subjects whose override has changed.
func (m *Overrides) applyLocked(updates []update, now time.Time) (changed []limiter.Subject) {
	for i := range updates {
		s := &updates[i]
		m.counter = max(m.counter, s.counter)
		old := m.records[s.subject]
		r := s.toRecord(now)
		stored, dormant := m.dormant[s.subject]
		switch {
		case dormant && stored.newerThan(s.version): // the peer missed it
			r.version = stored
			r.end(now)
		case dormant: // a running peer knows better whether it has expired
		case old == nil && s.ended && s.age >= tombstoneLife:
			continue
		case old == nil && !s.ended && s.counter <= m.floor && !m.isConfined(s.value):
			// This node has seen every version up to the floor, so the override was
			// removed, and its tombstone deleted, while the sender was away. Nobody
			// removes a confined record, and this node's floor may be another cluster's.
			r.end(now)
		case old == nil:
		case s.version == old.version && s.ended == !old.inForce():
			continue
		case s.version == old.version && s.ended:
		case !s.newerThan(old.version):
			m.putLocked(s.subject, old) // log it again for the peer that missed it
			continue
		}
		if r.inForce() || (old != nil && old.inForce()) {
			changed = append(changed, s.subject)
		}
		m.putLocked(s.subject, &r)
	}
	m.compactLogLocked()
	return changed
}

// putLocked stores r as the record of subject and appends it to the change log.
func (m *Overrides) putLocked(subject limiter.Subject, r *record) {
	if old := m.records[subject]; old != nil {
		m.tallyLocked(old, -1)
	}
	m.tallyLocked(r, 1)
	r.change = m.changes.add(subject)
	m.head.Store(r.change)
	m.records[subject] = r
	delete(m.dormant, subject)
	m.markUnsavedLocked(subject)
	if !r.expires.IsZero() && (m.nextExpiry.IsZero() || r.expires.Before(m.nextExpiry)) {
		m.nextExpiry = r.expires
		base.Signal(m.reschedule)
	}
	if m.tombstones > maxTombstones {
		base.Signal(m.reschedule)
	}
}

// tallyLocked adds n to the count of overrides or of tombstones, whichever r is.
func (m *Overrides) tallyLocked(r *record, n int) {
	if r.inForce() {
		m.count.Add(int64(n))
	} else {
		m.tombstones += n
	}
}

// compactLogLocked drops replaced changes once the log is about twice as long as the number of
// records.
func (m *Overrides) compactLogLocked() {
	if len(m.changes.log) < 2*len(m.records)+64 {
		return
	}
	m.changes.log = slices.DeleteFunc(m.changes.log, func(c change) bool {
		r := m.records[c.subject]
		return r == nil || r.change != c.number
	})
}

// changeLog numbers changes, from 1.
type changeLog struct {
	newest uint64
	log    []change // ascending
}

type change struct {
	number  uint64
	subject limiter.Subject
}

func (l *changeLog) add(s limiter.Subject) uint64 {
	l.newest++
	l.log = append(l.log, change{l.newest, s})
	return l.newest
}

// since returns the changes after the given number.
func (l *changeLog) since(number uint64) []change {
	return l.log[sort.Search(len(l.log), func(i int) bool { return l.log[i].number > number }):]
}
