package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/ring"
)

// applyLocked merges entries into the placement, reclaims this node's entry if necessary, and
// publishes a new View if anything changed. On an error nothing has changed.
func (m *Membership) applyLocked(entries []wireEntry) error {
	now := time.Now()
	next, changed := m.placement.merge(entries, now)
	self := m.self
	if own, ok := next.records[self.ID]; ok && m.mustReclaimLocked(own.entry) {
		self.Incarnation = own.incarnation + 1
		claim := wireEntry{id: self.ID, entry: entry{self.Incarnation, cluster.StateActive}}
		next, changed = next.merge([]wireEntry{claim}, now)
	}
	if !changed {
		return nil
	}
	if len(next.records) > maxPlacement {
		return placementError("%d members together with those already known, at most %d", len(next.records), maxPlacement)
	}
	r := m.ring
	if owners := next.owners(); !slices.Equal(owners, r.Members()) {
		var err error
		r, err = ring.Build(owners)
		if err != nil {
			return fmt.Errorf("build the ring: %w", err)
		}
		m.log.Info("ring changed", "owners", len(owners), "added", onlyIn(r, m.ring), "removed", onlyIn(m.ring, r),
			"digest", fmt.Sprintf("%016x", r.Digest()))
	}
	if self != m.self {
		m.self = self
		cluster.Signal(m.metaChanged)
	}
	m.placement = next
	m.ring = r
	m.forgetDepartedLocked()
	m.buildViewLocked(m.table.ownerBoots())
	m.published.Store(&next) // after buildViewLocked, because Merge takes it to mean that the View is up to date

	// The saver reads the published placement without the lock. If it woke any earlier, it could
	// save the previous one and then sleep until the next change.
	cluster.Signal(m.unsaved)
	return nil
}

// onlyIn returns the members of r that other lacks.
func onlyIn(r, other *ring.Ring) []string {
	return slices.DeleteFunc(slices.Clone(r.Members()), func(id string) bool { return other.Index(id) >= 0 })
}

// mustReclaimLocked reports whether this active owner must publish its entry again at a higher
// incarnation, because own, the entry in the placement, supersedes it. That happens after the
// clock was set back, or after an eviction during a network split. If the entry belongs to
// another live node, it is a name conflict instead.
func (m *Membership) mustReclaimLocked(own entry) bool {
	if !m.isActiveOwnerLocked() || !own.supersedes(entry{m.self.Incarnation, cluster.StateActive}) {
		return false
	}
	mayHoldEntry := func(b boot) bool {
		return b.ID == m.self.ID && b.Incarnation >= own.incarnation && !m.isPreviousRun(b)
	}
	return own.state != cluster.StateActive || !slices.ContainsFunc(m.table.ownerBoots(), mayHoldEntry)
}

// Renew publishes this node's entry at a higher incarnation, which makes the other members
// report again which of its counters they hold.
func (m *Membership) Renew() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isActiveOwnerLocked() {
		return
	}
	m.self.Incarnation++
	if err := m.applyLocked([]wireEntry{{id: m.self.ID, entry: entry{m.self.Incarnation, cluster.StateActive}}}); err != nil {
		m.log.Error("cannot renew this node's ring entry", "error", err)
	}
	cluster.Signal(m.metaChanged)
	cluster.Signal(m.placementChanged)
}

// isActiveOwnerLocked reports whether this node claims partitions.
func (m *Membership) isActiveOwnerLocked() bool {
	return m.self.Role == cluster.RoleOwner && m.self.State == cluster.StateActive
}

// refresh updates the placement, the sessions and the View from the gossip table.
func (m *Membership) refresh(ctx context.Context) {
	m.mu.Lock()
	opened, ended := m.refreshLocked()
	for _, b := range m.table.takeGone() {
		m.startSearchLocked(ctx, b, time.Now())
	}
	m.mu.Unlock()
	for _, s := range ended {
		m.log.Info("peer left, restarted or took the client role", "member", s.boot.ID, "address", s.boot.Address)
		s.peer.Close()
	}
	for _, s := range opened {
		m.log.Info("peer discovered", "member", s.boot.ID, "address", s.boot.Address)
	}
}

// refreshLocked is the part of refresh that needs mu. It returns the sessions that it opened
// and those that the caller must close.
func (m *Membership) refreshLocked() (opened, ended []*session) {
	m.followRoleLocked()
	m.noteSeedsMetLocked() // first, so that the View has a session for each owner that this has seen
	boots := m.table.ownerBoots()
	var entries []wireEntry
	for _, b := range boots {
		// An owner's own metadata counts as a placement entry.
		if b.Role == cluster.RoleOwner && b.State >= cluster.StateActive && b.State <= cluster.StateLeft {
			entries = append(entries, wireEntry{id: b.ID, entry: entry{b.Incarnation, b.State}})
		}
	}
	opened, ended = m.sessions.update(m.self.ID, m.runningBootsLocked(boots))
	if err := m.applyLocked(entries); err != nil {
		m.log.Error("cannot apply gossip to the ring", "error", err)
	}
	m.buildViewLocked(boots)
	m.updateKnownLocked(boots)
	m.table.keepLost(m.stillExpectedLocked(boots))
	return opened, ended
}

// runningBootsLocked returns the boot that represents each ID: one of live, or else one that gossip has
// declared dead although its session is up.
func (m *Membership) runningBootsLocked(live []boot) map[string]boot {
	chosen := currentBoots(live)
	for _, b := range m.table.lostBoots() {
		if _, replaced := chosen[b.ID]; !replaced && m.sessions.reaches(b) {
			chosen[b.ID] = b
		}
	}
	return chosen
}

// stillExpectedLocked returns a function that reports whether to keep trying to contact a process that
// gossip has declared dead. That is so if its member is still active in the placement, and none
// of the live processes in boots has the same ID.
func (m *Membership) stillExpectedLocked(boots []boot) func(boot) bool {
	live := currentBoots(boots)
	return func(b boot) bool {
		_, replaced := live[b.ID]
		return !replaced && b.ID != m.self.ID && m.placement.records[b.ID].state == cluster.StateActive
	}
}

// buildViewLocked publishes a new View if its inputs have changed.
func (m *Membership) buildViewLocked(boots []boot) {
	parts := viewParts{
		ring: m.owningRingLocked(), placement: m.visibleRingLocked(), epoch: m.placement.epoch(),
		sessions: m.sessions.generation, clients: m.countClientsLocked(), ended: m.progress.closed,
		awaits: len(m.awaitedOwnersLocked(boots)) > 0, role: m.self.Role, pending: m.seedsPending,
	}
	parts.yielded = m.table.hasYielded()
	if parts == m.built {
		return
	}
	m.built = parts
	v := &cluster.View{
		Self: m.self.ID, Role: m.self.Role, Ring: parts.ring, Digest: parts.ring.Digest(),
		Epoch: parts.epoch, Clients: parts.clients, Sessions: m.sessions.peers(), Ended: parts.ended,
		AwaitsCluster: parts.awaits, Placement: parts.placement, SeedsPending: parts.pending,
	}
	v.Addresses = m.sessions.addresses()
	v.Holders = m.placement.holders(m.self.ID)
	v.Settings = m.settings
	v.HasYielded = parts.yielded
	m.view.Store(v)
	m.o.Follow(v)
}

// countClientsLocked returns the number of live members in the client role, including this node.
func (m *Membership) countClientsLocked() int {
	n := m.table.clientsExcept(m.self.ID)
	if m.self.Role == cluster.RoleClient {
		n++
	}
	return n
}

// assign implements cluster.Settings.Assign. The core calls it from Options.Follow too, so it must not take mu.
func (m *Membership) assign(r *ring.Ring) {
	if m.assigned.Swap(r) != r {
		cluster.Signal(m.table.changed)
	}
}

// owningRingLocked returns View.Ring.
func (m *Membership) owningRingLocked() *ring.Ring {
	if r := m.assigned.Load(); r != nil && m.progress.admitted {
		return r
	}
	return m.visibleRingLocked()
}

// visibleRingLocked returns View.Placement.
func (m *Membership) visibleRingLocked() *ring.Ring {
	switch {
	case !m.progress.admitted:
		// Another node may have this node's name, so it must not decide yet.
		return m.rings.empty
	case m.self.Role == cluster.RoleOwner && m.self.State >= cluster.StateLeaving && !m.progress.activated.IsZero() && len(m.ring.Members()) == 0:
		// The last owner keeps its keys while it leaves, because no member can take them.
		return m.rings.lone
	}
	return m.ring
}
