package membership

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/base"
)

// MemberStatus is what this node knows of one member.
type MemberStatus struct {
	base.Member
	// Reachable is set if this node's session to the member is up. It is always set for this
	// node, and never for other clients, because no sessions are opened to clients.
	Reachable bool
	// Placed is set when the member owns partitions.
	Placed bool
	// Owned is its share of all partitions, 0 to 1.
	Owned float64
}

// Members returns the members that are alive or in the ring, including this node, sorted by
// ID. For a ring member that gossip has not seen since this node started, only ID,
// Incarnation, Role and State are set.
func (m *Membership) Members() []MemberStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := make(map[string]base.Member)
	for id, r := range m.placement.records {
		if r.state == base.StateActive {
			known[id] = base.Member{ID: id, Incarnation: r.incarnation, Role: base.RoleOwner, State: r.state}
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
		if i, placed := slices.BinarySearch(m.ring.Members(), id); placed {
			s.Placed = true
			s.Owned = m.ring.Owned(i)
		}
		statuses = append(statuses, s)
	}
	slices.SortFunc(statuses, func(a, b MemberStatus) int { return cmp.Compare(a.ID, b.ID) })
	return statuses
}
