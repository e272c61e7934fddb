package membership

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/cluster"
)

// Members returns the members that are alive or in the ring, including this node, sorted by
// ID. For a ring member that gossip has not seen since this node started, only ID,
// Incarnation, Role and State are set.
func (m *Membership) Members() []cluster.MemberStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	owning := m.View().Ring
	known := make(map[string]cluster.Member)
	for id, r := range m.placement.records {
		exitedWithKeys := r.state == cluster.StateLeaving && owning.Index(id) >= 0
		if r.state == cluster.StateActive || exitedWithKeys {
			known[id] = cluster.Member{ID: id, Incarnation: r.incarnation, Role: cluster.RoleOwner, State: r.state}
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
	statuses := make([]cluster.MemberStatus, 0, len(known))
	for id, member := range known {
		s := cluster.MemberStatus{Member: member, Reachable: id == m.self.ID || m.sessions.byID[id].steady()}
		s.Placed = m.ring.Index(id) >= 0
		if i := owning.Index(id); i >= 0 {
			s.Owned = owning.Owned(i)
		}
		statuses = append(statuses, s)
	}
	slices.SortFunc(statuses, func(a, b cluster.MemberStatus) int { return cmp.Compare(a.ID, b.ID) })
	return statuses
}

// Client returns the live member with that ID, if it has the client role. Unlike Members, its cost does not
// grow with the cluster.
func (m *Membership) Client(id string) (cluster.Member, bool) { return m.table.client(id) }
