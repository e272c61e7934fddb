package membership

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// Timing of the search for a member that has just disappeared. The search is needed because
// a node that restarts without seeds contacts no one, and decides alone until it is found.
const (
	// searchLife is how long an address is tried before it is left to rejoinLoop.
	searchLife = 30 * time.Second
	// searchInterval and searchJitter space the tries of one node.
	searchInterval = 300 * time.Millisecond
	searchJitter   = 200 * time.Millisecond
	// searchers is the number of nodes that search at the full rate. In a larger cluster each
	// node tries less often, which keeps the total rate about the same. Gossip spreads what
	// one node finds.
	searchers = 8
	// maxSearches bounds the addresses that are tried at one time.
	maxSearches = 16
)

// search is a running search for a member at its gossip address.
type search struct {
	// gone is the last boot seen at the address.
	gone  boot
	until time.Time
	// refused is set if its peer port refused connections when the search began.
	refused bool
}

// startSearchLocked starts or extends the search for an owner that seems to be gone. Clients need no
// search, because they always have seeds. The caller is the run goroutine and holds mu.
func (m *Membership) startSearchLocked(ctx context.Context, b boot, now time.Time) {
	if b.Role != cluster.RoleOwner || b.ID == m.self.ID || b.gossip == m.addresses.advertise.String() {
		return
	}
	old, running := m.searches[b.gossip]
	if !running && len(m.searches) >= maxSearches {
		return
	}
	if old.gone.ID == b.ID && old.gone.Incarnation > b.Incarnation {
		return // b is an earlier boot that gossip has only now declared dead
	}
	m.searches[b.gossip] = search{gone: b, until: now.Add(searchLife), refused: cluster.Refuses(m.View().Sessions[b.ID])}
	if running {
		return
	}
	pause := m.searchPause()
	if b.State < cluster.StateLeaving { // a leaving node needs the whole pause to stop
		pause = m.jitter(pause)
	}
	m.running.Go(func() { m.search(ctx, b.gossip, pause) })
}

// searchPause returns how long to wait before the next attempt.
func (m *Membership) searchPause() time.Duration {
	return time.Duration(m.slowdown()) * (searchInterval + m.jitter(searchJitter))
}

// slowdown is by how much a node of a large cluster stretches the intervals between its exchanges
// with addresses that all other nodes contact too.
func (m *Membership) slowdown() int { return max(1, m.table.size()/searchers) }

// search tries to exchange state with addr, one attempt at a time, until continueSearch
// returns false or ctx ends.
func (m *Membership) search(ctx context.Context, addr string, pause time.Duration) {
	for answered := false; m.continueSearch(addr, answered); pause = m.searchPause() {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		switch {
		case m.wasOnlySlow(addr):
			answered = true
		case m.mustSpare(addr):
			answered = false
		default:
			answered = m.pushPull(m.searchTarget(addr)) == nil
		}
	}
}

// wasOnlySlow reports whether the member that is sought at addr answers its session again, and is
// still in gossip. On overloaded hosts many sessions are down for a moment, and an exchange for each
// would add to the load.
func (m *Membership) wasOnlySlow(addr string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.searches[addr]
	return !s.refused && m.sessions.reaches(s.gone) && m.table.alive(s.gone.ID, s.gone.Incarnation)
}

// mustSpare reports whether this node is one of many clients, and the owner at addr has only fallen
// silent. That owner may be short of CPU. Each exchange carries the whole member list, so the searches of
// a large fleet would keep it from recovering. rejoinLoop still contacts it, at a far lower rate.
func (m *Membership) mustSpare(addr string) bool {
	if m.View().Role != cluster.RoleClient || m.slowdown() == 1 {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.searches[addr]
	hasStopped := s.gone.State >= cluster.StateLeaving || s.refused || cluster.Refuses(m.View().Sessions[s.gone.ID])
	return !hasStopped
}

// searchTarget returns whom the search at addr accepts: the member that was there, or any node if
// the operator has named that very address as a seed.
func (m *Membership) searchTarget(addr string) target {
	if slices.Contains(m.o.Join, addr) {
		return target{addr: addr}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.searches[addr].gone.target()
}

// mustBeFound reports whether this node answers a search for its earlier boots, because no seed
// has led it to a cluster. Otherwise the search may be another cluster's: in two Kubernetes
// namespaces, both the pods and the seeds can have the same names.
func (m *Membership) mustBeFound() bool {
	return m.seedsTried.Load() && !m.seedAnswered.Load()
}

// continueSearch reports whether to keep trying addr, and removes the search if not. An answer
// alone proves nothing, because a node that has left gossip answers for as long as it listens.
func (m *Membership) continueSearch(addr string, answered bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.searches[addr]
	if time.Now().Before(s.until) && m.self.State < cluster.StateLeaving && !m.found(s.gone, answered) {
		return true
	}
	delete(m.searches, addr)
	return false
}

// found reports whether gossip has a live boot in place of gone: a later boot of the same ID,
// another node at its address, or gone itself if the address has just answered. Being listed
// is not enough for gone or earlier boots, because gossip lists a crashed boot for a while.
func (m *Membership) found(gone boot, answered bool) bool {
	return slices.ContainsFunc(m.table.boots(), func(b boot) bool {
		switch {
		case b.name == gone.name:
			return answered
		case b.ID == gone.ID:
			return b.Incarnation > gone.Incarnation
		}
		return b.gossip == gone.gossip
	})
}
