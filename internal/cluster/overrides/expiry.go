package overrides

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// minSweepInterval is the shortest time between sweeps, and bounds how late an override
	// expires.
	minSweepInterval = 10 * time.Millisecond
	// maxSweepInterval is the longest time between sweeps, and bounds how late a tombstone is
	// deleted.
	maxSweepInterval = time.Minute
)

// expireLoop runs each sweep when it is due, until Close.
func (m *Overrides) expireLoop() {
	timer := time.NewTimer(m.sweep())
	defer timer.Stop()
	for {
		select {
		case <-m.closing:
			return
		case <-m.reschedule:
			m.mu.Lock()
			timer.Reset(m.sweepDelayLocked(time.Now()))
			m.mu.Unlock()
		case <-timer.C:
			timer.Reset(m.sweep())
		}
	}
}

// sweep ends expired overrides, deletes old tombstones, and returns the time until the next
// sweep. An expiry is not added to the change log, because each peer expires its own copy.
func (m *Overrides) sweep() time.Duration {
	m.mu.Lock()
	now := time.Now()
	var expired []limiter.Subject
	m.nextExpiry = time.Time{}
	for subject, r := range m.records {
		switch {
		case r.inForce() && r.expires.IsZero():
		case r.inForce() && r.expires.After(now):
			if m.nextExpiry.IsZero() || r.expires.Before(m.nextExpiry) {
				m.nextExpiry = r.expires
			}
		case r.inForce():
			m.tallyLocked(r, -1)
			r.end(r.expires)
			m.tallyLocked(r, 1)
			m.markUnsavedLocked(subject)
			expired = append(expired, subject)
		case now.Sub(r.ended) >= tombstoneLife:
			m.forgetLocked(subject)
		}
	}
	m.forgetDormantLocked(now)
	if m.tombstones > maxTombstones {
		m.forgetOldestLocked()
	}
	m.compactLogLocked()
	wait := m.sweepDelayLocked(now)
	m.mu.Unlock()
	m.notify(expired)
	return wait
}

// sweepDelayLocked returns the time until the next sweep.
func (m *Overrides) sweepDelayLocked(now time.Time) time.Duration {
	switch {
	case m.tombstones > maxTombstones:
		return minSweepInterval
	case m.nextExpiry.IsZero():
		return maxSweepInterval
	}
	return min(max(m.nextExpiry.Sub(now), minSweepInterval), maxSweepInterval)
}

// forgetLocked deletes a tombstone, and raises m.floor to its version counter.
func (m *Overrides) forgetLocked(subject limiter.Subject) {
	r := m.records[subject]
	m.floor = max(m.floor, r.counter)
	m.tallyLocked(r, -1)
	delete(m.records, subject)
	m.markUnsavedLocked(subject)
}

// forgetOldestLocked deletes the oldest tombstones until 7/8 of maxTombstones remain.
func (m *Overrides) forgetOldestLocked() {
	var ended []limiter.Subject
	for subject, r := range m.records {
		if !r.inForce() {
			ended = append(ended, subject)
		}
	}
	slices.SortFunc(ended, func(a, b limiter.Subject) int { return m.records[a].ended.Compare(m.records[b].ended) })
	for _, subject := range ended[:len(ended)-maxTombstones*7/8] {
		m.forgetLocked(subject)
	}
}
