package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/ring"
)

// apply merges entries into the placement, defends this node's place in it,
// and swaps the View if something in it changes. On an error nothing has
// changed. The caller holds mu.
func (m *Membership) apply(entries []placed) error {
	now := time.Now()
	next, changed := m.placement.merge(entries, now, m.knownAlive)
	self := m.self
	if own, ok := next.records[self.ID]; ok && m.mustDefend(own.entry) {
		self.Incarnation = own.incarnation + 1
		claim := placed{id: self.ID, entry: entry{self.Incarnation, base.StateActive}}
		next, changed = next.merge([]placed{claim}, now, m.knownAlive)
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
		if r, err = ring.Build(owners); err != nil {
			return fmt.Errorf("build the ring: %w", err)
		}
		m.log.Info("ring changed", "owners", owners, "digest", fmt.Sprintf("%016x", r.Digest()))
	}
	if self != m.self {
		m.self = self
		base.Signal(m.announcing)
	}
	m.placement, m.ring = next, r
	m.forgetDeparted()
	base.Signal(m.saving)
	m.buildView(m.table.boots())
	return nil
}

// knownAlive reports whether a member with this id is known to live at this
// incarnation or above.
func (m *Membership) knownAlive(id string, incarnation uint64) bool {
	return id == m.self.ID || m.table.alive(id, incarnation)
}

// mustDefend reports whether this active owner has to claim its place anew,
// at a higher incarnation: the others have a word on it that is not its own,
// such as one from before its clock was set back, or an eviction while it
// was cut off. If a live node stands behind that word, there is a rivalry to
// settle instead.
func (m *Membership) mustDefend(own entry) bool {
	if !m.owns() || !own.over(entry{m.self.Incarnation, base.StateActive}) {
		return false
	}
	return own.state != base.StateActive || !m.table.alive(m.self.ID, own.incarnation)
}

// Renew takes this node's place anew, at a higher incarnation: the others tell it
// again which of its counters they have.
func (m *Membership) Renew() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.owns() {
		return
	}
	m.self.Incarnation++
	if err := m.apply([]placed{{id: m.self.ID, entry: entry{m.self.Incarnation, base.StateActive}}}); err != nil {
		m.log.Error("cannot renew this node's ring entry", "error", err)
	}
	base.Signal(m.announcing)
	base.Signal(m.news)
}

// owns reports whether this node claims partitions.
func (m *Membership) owns() bool {
	return m.self.Role == base.RoleOwner && m.self.State == base.StateActive
}

// refresh brings placement, sessions and View up to what gossip knows.
func (m *Membership) refresh(ctx context.Context) {
	m.mu.Lock()
	opened, ended := m.follow()
	for _, b := range m.table.takeGone() {
		m.missed(ctx, b, time.Now())
	}
	m.mu.Unlock()
	for _, s := range ended {
		m.log.Info("peer left or restarted", "member", s.boot.ID, "address", s.boot.Address)
		s.peer.Close()
	}
	for _, s := range opened {
		m.log.Info("peer discovered", "member", s.boot.ID, "address", s.boot.Address)
	}
}

// follow is refresh under mu. It returns the sessions that were opened, and
// those to close.
func (m *Membership) follow() (opened, ended []*session) {
	boots := m.table.boots()
	var entries []placed
	for _, b := range boots {
		// What an owner says of itself is as good as what others say of it.
		if b.Role == base.RoleOwner && b.State >= base.StateActive && b.State <= base.StateLeft {
			entries = append(entries, placed{id: b.ID, entry: entry{b.Incarnation, b.State}})
		}
	}
	chosen := serving(boots)
	for _, b := range m.table.lostBoots() {
		if _, replaced := chosen[b.ID]; !replaced && m.sessions.answers(b) {
			chosen[b.ID] = b
		}
	}
	opened, ended = m.sessions.follow(m.self.ID, chosen)
	if err := m.apply(entries); err != nil {
		m.log.Error("cannot apply gossip to the ring", "error", err)
	}
	m.buildView(boots)
	m.table.keepLost(m.wanted(boots))
	return opened, ended
}

// wanted returns which lost boots to go on looking for: those whose place
// nobody has given up or taken.
func (m *Membership) wanted(boots []boot) func(boot) bool {
	live := serving(boots)
	return func(b boot) bool {
		_, replaced := live[b.ID]
		return !replaced && b.ID != m.self.ID && m.placement.records[b.ID].state == base.StateActive
	}
}

// buildView swaps the View if what it is made of has changed. The caller
// holds mu.
func (m *Membership) buildView(boots []boot) {
	parts := viewParts{
		ring: m.visibleRing(), epoch: m.placement.epoch(),
		sessions: m.sessions.generation, clients: m.countClients(boots), ended: m.progress.closed,
	}
	if parts == m.built {
		return
	}
	m.built = parts
	v := &base.View{
		Self: m.self.ID, Role: m.self.Role, Ring: parts.ring, Digest: parts.ring.Digest(),
		Epoch: parts.epoch, Clients: parts.clients, Sessions: m.sessions.peers(), Ended: parts.ended,
	}
	v.Addresses, v.Holders, v.Settings = m.sessions.addresses(), m.placement.keepers(m.self.ID), m.settings
	m.view.Store(v)
	m.o.Follow(v)
}

func (m *Membership) countClients(boots []boot) int {
	n := 0
	if m.self.Role == base.RoleClient {
		n++
	}
	for _, b := range serving(boots) {
		if b.Role == base.RoleClient && b.ID != m.self.ID {
			n++
		}
	}
	return n
}

// visibleRing is the ring that this node acts by.
func (m *Membership) visibleRing() *ring.Ring {
	switch {
	case !m.progress.admitted:
		// Another node may hold this one's name: decide for nobody yet.
		return m.rings.empty
	case m.self.Role == base.RoleOwner && m.self.State >= base.StateLeaving && !m.progress.activated.IsZero() && len(m.ring.Members()) == 0:
		// The last owner has nobody to leave its keys to.
		return m.rings.lone
	}
	return m.ring
}
