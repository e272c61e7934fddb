package budget

import (
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// This file chooses the client that gives way when a node runs out of something that
// clients hold.
//
// A [ConnLimiter] has an [evictionSet] for the file descriptors of its listeners. A [Budget] has
// one for the memory of connections and one for that of transfers. They call [evictionSet.Touch] when a
// client is active, and [evictionSet.Victim] when there is no room. Each has its own ranking, and decides
// whether a new client waits or is refused.

// evictionEntry is what a [evictionSet] keeps in each of its members.
type evictionEntry struct {
	index    int          // in Set.members
	idleFrom atomic.Int64 // since Set.started
}

func (e *evictionEntry) entry() *evictionEntry { return e }

// evictionMember is a pointer to a struct that embeds an [evictionEntry].
type evictionMember interface{ entry() *evictionEntry }

// evictionSet holds the connections or transfers that share one limit. The caller's lock must guard all
// methods except Now and Touch.
type evictionSet[M evictionMember] struct {
	started    time.Time
	sampleSize int
	members    []M
}

// newEvictionSet returns an empty set that compares at most sampleSize candidates for one eviction.
func newEvictionSet[M evictionMember](sampleSize int) *evictionSet[M] {
	return &evictionSet[M]{started: time.Now(), sampleSize: sampleSize}
}

// Len returns the number of members.
func (s *evictionSet[M]) Len() int { return len(s.members) }

// Add adds m, which must not be in a set.
func (s *evictionSet[M]) Add(m M) {
	m.entry().index = len(s.members)
	s.members = append(s.members, m)
}

// Remove removes m, if it is a member.
func (s *evictionSet[M]) Remove(m M) {
	e := m.entry()
	last := len(s.members) - 1
	if e.index > last || s.members[e.index].entry() != e {
		return
	}
	moved := s.members[last]
	moved.entry().index = e.index
	s.members[e.index] = moved
	s.members = slices.Delete(s.members, last, last+1)
}

// Now returns the current time for Touch. It is faster than [time.Now], which also reads the wall clock.
func (s *evictionSet[M]) Now() time.Time { return s.started.Add(time.Since(s.started)) }

// Touch makes a member count as idle from the given time, which may be in the future.
func (s *evictionSet[M]) Touch(e *evictionEntry, idleFrom time.Time) {
	e.idleFrom.Store(int64(idleFrom.Sub(s.started)))
}

// Victim returns the candidate with the highest rank in a random sample, and that rank. The victim
// is nil if there is no candidate. idle is negative for a member that is not idle yet.
func (s *evictionSet[M]) Victim(rankOf func(m M, idle time.Duration) (rank float64, candidate bool)) (victim M, highest float64) {
	now := time.Since(s.started)
	candidates := 0
	for i := range scattered(len(s.members)) {
		m := s.members[i]
		idle := now - time.Duration(m.entry().idleFrom.Load())
		rank, candidate := rankOf(m, idle)
		if !candidate {
			continue
		}
		if candidates == 0 || rank > highest {
			victim = m
			highest = rank
		}
		candidates++
		if candidates == s.sampleSize {
			break
		}
	}
	return victim, highest
}

// scattered yields each index below n once, from a random start and in long steps. Neighbors in a
// set have arrived together, so a run of them could miss a whole crowd of idle clients.
func scattered(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		if n == 0 {
			return
		}
		step := int(float64(n) / math.Phi) // spreads any number of steps about evenly
		for !coprime(step, n) {
			step++
		}
		i := rand.IntN(n) //nolint:gosec // not a secret
		for range n {
			if !yield(i) {
				return
			}
			i = (i + step) % n
		}
	}
}

func coprime(a, b int) bool {
	for b != 0 {
		a, b = b, a%b
	}
	return a == 1
}
