package replication

import "github.com/murmurate/murmurate/cluster/ownership"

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
	if ps.original != "" && ps.parent.hasMachineLocked() {
		me := ps.parent.authorityLocked().Config(ownership.Primary).Member(ps.self.ID)
		if me != nil && me.Instance == ps.self.Instance {
			ps.original = ""
		}
	}
	return ps.original
}

// isCloneLocked reports whether a process, which calls itself name, has the ID of an older one
// that still runs under another name.
func (ps *peers) isCloneLocked(name string, p ownership.Process) bool {
	older := ps.byID[p.ID]
	if older == nil || older == ps.links[name] || older.process.Instance >= p.Instance {
		return false
	}
	if older.peer.Reachable() {
		return true
	}

	// The older process is gone, so the member has restarted under a new name. Switch to its new link.
	ps.tellMachineLocked()
	return false
}

func (ps *peers) reportCloneLocked(address string) {
	if !ps.cloneReported {
		ps.cloneReported = true
		ps.log.Error("another node runs on a copy of this node's data directory; stop the one that started later, and give it an empty directory", "address", address)
	}
}
