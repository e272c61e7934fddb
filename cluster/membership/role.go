package membership

import "github.com/murmurate/murmurate/cluster"

// setRole implements cluster.Settings.SetRole. The core calls it from Options.Follow too, so it must not take mu.
func (m *Membership) setRole(r cluster.Role) {
	m.wantedRole.Store(&r)
	cluster.Signal(m.table.changed)
}

// followRoleLocked takes the role that the core has asked for. To the other nodes, an owner that becomes
// a client has left the placement, and a client that becomes an owner has restarted.
func (m *Membership) followRoleLocked() {
	wanted := m.wantedRole.Load()
	if wanted == nil || m.self.State != cluster.StateActive || m.progress.failed {
		return
	}
	m.wantedRole.CompareAndSwap(wanted, nil)

	// If the core has asked for both roles in quick succession, this node is an owner still. The
	// higher incarnation then gives the core a new view, without which it would not start again.
	m.self.Role = *wanted
	state := cluster.StateLeft
	if *wanted == cluster.RoleOwner {
		state = cluster.StateActive
		m.self.Incarnation = max(m.self.Incarnation, m.placement.records[m.self.ID].incarnation) + 1
	}
	if err := m.applyLocked([]wireEntry{{id: m.self.ID, entry: entry{m.self.Incarnation, state}}}); err != nil {
		m.log.Error("cannot announce this node's role", "role", *wanted, "error", err)
	}
	m.noteOutsideLocked()
	cluster.Signal(m.metaChanged)
	cluster.Signal(m.placementChanged)
}
