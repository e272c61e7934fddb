package dashboard

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
)

const (
	// collectors is how many owners run every round when nobody watches.
	collectors = 3
	// standbyEvery is how often the other owners run one at most. It is shorter than backlog, so
	// that the members still have the records that such an owner lacks.
	standbyEvery = activity.Backlog / 2
)

// needsRound reports whether this owner must run a round although nobody watches.
func (s *Service) needsRound() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	self := s.options.Node.Name()
	var owners, preceding int
	for name, c := range s.contacts {
		if c.Role != cluster.RoleOwner {
			continue
		}
		owners++
		// An embedded node only reports: it has no history, and so no lineage.
		canCollect := c.lineage.ID != 0 && c.state(now) == stateActive
		if canCollect && name < self {
			preceding++
		}
	}

	starting := now-s.started < roundEvery
	if starting || preceding < collectors {
		return true
	}
	// However many owners stand by, together they run fewer rounds than one collector.
	pause := max(standbyEvery, time.Duration(owners)*roundEvery)
	return now-s.lastRound >= pause
}

// skipRound makes the history count as one round shorter. Every node, this one included, then
// prefers a collector's history to it, but still prefers it to the empty one of a new node.
func (s *Service) skipRound() {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.history
	h.lineage = activity.Lineage{ID: activity.RandomID(), Began: h.lineage.Began + roundEvery, Skipped: true}
	s.own.SetLineage(h.lineage)
}
