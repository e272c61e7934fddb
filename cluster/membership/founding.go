package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// blockedAfter is how long an active owner may be outside a cluster before it blames a port.
const blockedAfter = 2 * time.Second

// noteOutsideLocked asks the core whether this node is in a cluster, and gossips a change. A node that started as
// a client never says so. That tells it from one that has taken the client role because it has no disk.
func (m *Membership) noteOutsideLocked() {
	core := m.core.Load()
	outside := core != nil && m.o.Role == cluster.RoleOwner && !(*core).InCluster()
	if outside != m.outside {
		m.outside = outside
		cluster.Signal(m.metaChanged)
	}
}

// bringsClusterLocked reports whether this node must wait for b instead of founding a cluster: b is in
// one, or will found one because its name sorts first.
func (m *Membership) bringsClusterLocked(b boot) bool {
	if b.ID == m.self.ID || b.Role != cluster.RoleOwner || b.State >= cluster.StateLeaving {
		return false
	}
	return !b.outside || b.ID < m.self.ID
}

// awaitedOwnersLocked returns the owners that keep this node from founding a cluster.
func (m *Membership) awaitedOwnersLocked(live []boot) []boot {
	var awaited []boot
	for _, b := range m.runningBootsLocked(live) {
		if m.bringsClusterLocked(b) {
			awaited = append(awaited, b)
		}
	}
	return awaited
}

// blockedPortLocked says which port keeps this node out of the cluster that it has heard of. It returns
// "" if there is no sign of that.
func (m *Membership) blockedPortLocked(now time.Time, live []boot) string {
	if !m.outside || !m.isActiveOwnerLocked() || now.Sub(m.progress.activated) < blockedAfter {
		return ""
	}
	awaited := m.awaitedOwnersLocked(live)
	if len(awaited) == 0 {
		return ""
	}
	if conflict := cmp.Or(m.sessions.versionConflict(), m.sessions.trustConflict()); conflict != "" {
		return conflict // the port is open, but refuses this node
	}
	const advice = "allow TCP connections to the peer port (cluster.peer) between all nodes"
	if slices.ContainsFunc(awaited, m.sessions.reaches) {
		return fmt.Sprintf("no member of the cluster has reached this node's peer port, %s; %s", m.self.Address, advice)
	}
	first := slices.MinFunc(awaited, compareBoots)
	return fmt.Sprintf("cannot reach the peer port of %s, %s; %s", first.ID, first.Address, advice)
}
