package driver

import "github.com/murmurate/murmurate/internal/cluster/ownership"

// Original returns the name of the node whose data directory this node runs on a copy of, or "". That
// node has this node's member ID and started earlier. Only an answer from it counts, because gossip
// still lists the previous process of a node that has restarted under a new name.
func (d *Driver) Original() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.peers.originalLocked()
}

func (ps *peers) originalLocked() string {
	for name, l := range ps.links {
		if l.original && l.peer.Reachable() {
			ps.original = name
			return name
		}
	}

	// The original may only be out of reach. This node stays a copy until the cluster has given it that node's place.
	if ps.original != "" && ps.core.hasMachineLocked() {
		me := ps.core.authorityLocked().Config(ownership.Primary).Member(ps.self.ID)
		if me != nil && me.Instance == ps.self.Instance {
			ps.original = ""
		}
	}
	return ps.original
}
