package membership

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// Timeouts that distinguish two live nodes with one ID from a restart.
const (
	// probeTimeout is how long an earlier boot of this ID has to answer before it is
	// considered dead.
	probeTimeout = 2 * time.Second
	// supersededTimeout is how long a newer node may use this ID before this node fails. A
	// newer node that is not entitled to the ID has failed by then.
	supersededTimeout = 5 * time.Second
)

// nameConflict is the state of the check for another live node with this node's ID.
type nameConflict struct {
	// settled is set once this node has contacted the cluster and found no live node that had
	// the ID first.
	settled bool
	// probed is the name of the boot that probe has been trying to reach from the time since.
	probed string
	since  time.Time
	probe  cluster.Peer
	// dead holds the names of the boots that did not answer a probe.
	dead map[string]bool
}

// checkNameConflictLocked looks for other live nodes with this node's ID, and reports whether this
// node may continue. In a conflict the newer node fails: the one that is still joining, or
// that became active without contact. The older node fails only if it was stopped for so long
// that it was replaced.
func (m *Membership) checkNameConflictLocked(now time.Time, boots []boot) bool {
	if m.conflict.settled {
		return m.checkSupersededLocked(now, boots)
	}
	if !m.progress.contacted {
		return true
	}
	rival, found := m.findRivalLocked(boots)
	if !found {
		m.conflict.endProbe()
		m.conflict = nameConflict{settled: true}
		return true
	}
	r := &m.conflict
	m.probeLocked(rival, now)
	switch {
	case r.probe.Reachable():
		m.failLocked(fmt.Errorf("%w: %q is running at %s; give this node another with node.name or --name (Options.Name in Go)", cluster.ErrDuplicate, m.self.ID, rival.Address))
	case now.Sub(r.since) >= probeTimeout:
		r.dead[rival.name] = true
		r.endProbe()
	}
	return false
}

// probeLocked starts to test whether b is alive, unless that test is running.
func (m *Membership) probeLocked(b boot, now time.Time) {
	r := &m.conflict
	if r.probed == b.name {
		return
	}
	r.endProbe()
	r.probed = b.name
	r.since = now
	r.probe = m.o.Connect(b.Member)
}

// isPreviousRun reports whether b, a boot with this node's ID, has ended although gossip lists it:
// two processes cannot listen at one gossip address.
func (m *Membership) isPreviousRun(b boot) bool { return b.gossip == m.addresses.advertise.String() }

// findRivalLocked returns a live boot that had this node's ID first. A boot at this node's own
// address is its previous run, since two processes cannot listen there.
func (m *Membership) findRivalLocked(boots []boot) (boot, bool) {
	for _, b := range boots {
		switch {
		case b.ID != m.self.ID || m.conflict.dead[b.name]:
		case b.Address == m.self.Address || m.isPreviousRun(b):
		case b.State >= cluster.StateLeaving:
		case b.State == cluster.StateJoining && m.self.State == cluster.StateActive:
		case b.State == m.self.State && m.olderThanLocked(b):
		default:
			return b, true
		}
	}
	return boot{}, false
}

// olderThanLocked reports whether this node has the earlier claim to the ID, given that b is in the
// same state.
func (m *Membership) olderThanLocked(b boot) bool {
	if m.self.Incarnation != b.Incarnation {
		return m.self.Incarnation < b.Incarnation
	}
	return m.table.self < b.name
}

// checkSupersededLocked fails this node if a newer boot has held its entry for supersededTimeout,
// and answers. It reports whether this node may continue.
func (m *Membership) checkSupersededLocked(now time.Time, boots []boot) bool {
	own := m.placement.records[m.self.ID]
	r := &m.conflict
	for _, b := range boots {
		if b.ID != m.self.ID || b.State != cluster.StateActive || b.Incarnation <= m.self.Incarnation || b.Incarnation < own.incarnation {
			continue
		}
		if r.probed != b.name {
			m.log.Warn("another node claims this node's name", "name", m.self.ID, "address", b.Address)
		}

		// A higher incarnation does not prove that b started later. It may be this node's crashed run,
		// whose clock was ahead. This node then reclaims its entry when gossip declares that run dead.
		m.probeLocked(b, now)
		if now.Sub(r.since) >= supersededTimeout && r.probe.Reachable() {
			m.failLocked(fmt.Errorf("%w: %q has been replaced by the node at %s; give one of them another with node.name or --name (Options.Name in Go)", cluster.ErrDuplicate, m.self.ID, b.Address))
			return false
		}
		return true
	}
	r.endProbe()
	return true
}

// failLocked stops this node from deciding, and sends err to Failed.
func (m *Membership) failLocked(err error) {
	m.conflict.endProbe()
	m.progress.failed = true
	m.progress.admitted = false
	m.progress.ready = false
	// The entry belongs to the other node, so stop claiming it.
	m.self.State = cluster.StateJoining
	cluster.Signal(m.metaChanged)
	m.buildViewLocked(m.table.boots())
	m.log.Error("this node cannot stay in the cluster", "error", err)
	m.failed <- err
}

// endProbe closes the session, if any, that tests whether another node with this ID is alive.
func (r *nameConflict) endProbe() {
	if r.probe != nil {
		r.probe.Close()
		r.probe = nil
	}
	r.probed = ""
}
