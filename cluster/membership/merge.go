package membership

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// State returns this node's encoded placement, for [Membership.Merge] on another node.
func (m *Membership) State() []byte {
	return encodePlacement(m.o.Shared, m.published.Load().entries(time.Now()))
}

// EmptyState returns a State without members, for a node with the given Options.Shared.
func EmptyState(shared uint64) []byte { return encodePlacement(shared, nil) }

// Merge merges another node's State into the placement, and updates the View before it
// returns. It fails with ErrPlacement, or because no ring can be built from the result. On an
// error nothing of state has been merged.
func (m *Membership) Merge(state []byte) error {
	entries, err := decodePlacement(m.o.Shared, state)
	if err != nil {
		return err
	}
	if _, changes := m.published.Load().merge(entries, time.Now()); !changes {
		return nil
	}
	m.waiting.add(entries)

	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.ring
	// A large ring is expensive, so one is built for all callers that wait for the lock. If that
	// fails, each of them finds out below whether its own entries are at fault.
	_ = m.applyLocked(m.waiting.take())
	err = m.applyLocked(entries)
	if m.ring != before && m.needsRelayLocked(before) {
		cluster.Signal(m.placementChanged)
	}
	return err
}

// entryQueue collects entries from several goroutines.
type entryQueue struct {
	mu      sync.Mutex
	entries []wireEntry
}

func (q *entryQueue) add(entries []wireEntry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entries = append(q.entries, entries...)
}

func (q *entryQueue) take() []wireEntry {
	q.mu.Lock()
	defer q.mu.Unlock()
	entries := q.entries
	q.entries = nil
	return entries
}
