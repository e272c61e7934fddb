package membership

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
)

// MemberStatus is what this node knows of one member.
type MemberStatus struct {
	clustertypes.Member
	// Reachable is set if this node's session to the member is up. It is always set for this
	// node, and never for other clients, because no sessions are opened to clients.
	Reachable bool
	// Placed is set if the member is an active owner in the placement.
	Placed bool
	// Owned is its share of all partitions in View.Ring, 0 to 1.
	Owned float64
}

// Members returns the members that are alive or in the ring, including this node, sorted by
// ID. For a ring member that gossip has not seen since this node started, only ID,
// Incarnation, Role and State are set.
func (m *Membership) Members() []MemberStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	owning := m.View().Ring
	known := make(map[string]clustertypes.Member)
	for id, r := range m.placement.records {
		exitedWithKeys := r.state == clustertypes.StateLeaving && owning.Index(id) >= 0
		if r.state == clustertypes.StateActive || exitedWithKeys {
			known[id] = clustertypes.Member{ID: id, Incarnation: r.incarnation, Role: clustertypes.RoleOwner, State: r.state}
		}
	}
	for id, b := range currentBoots(m.table.lostBoots()) {
		if _, placed := known[id]; placed {
			known[id] = b.Member
		}
	}
	for id, b := range currentBoots(m.table.boots()) {
		known[id] = b.Member
	}
	known[m.self.ID] = m.self
	statuses := make([]MemberStatus, 0, len(known))
	for id, member := range known {
		s := MemberStatus{Member: member, Reachable: id == m.self.ID || m.sessions.byID[id].steady()}
		s.Placed = m.ring.Index(id) >= 0
		if i := owning.Index(id); i >= 0 {
			s.Owned = owning.Owned(i)
		}
		statuses = append(statuses, s)
	}
	slices.SortFunc(statuses, func(a, b MemberStatus) int { return cmp.Compare(a.ID, b.ID) })
	return statuses
}

// Client returns the live member with that ID, if it has the client role. Unlike Members, its cost does not
// grow with the cluster.
func (m *Membership) Client(id string) (clustertypes.Member, bool) { return m.table.client(id) }
