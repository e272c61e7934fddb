package membership

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// unreachableAfter is how long an owner must be unreachable to be reported. A session that
// misses one heartbeat stays down for a second, which is not worth an alert.
const unreachableAfter = 1500 * time.Millisecond

// Status is a snapshot of a Membership; see cluster.MembershipStatus.
type Status struct {
	Ready, Majority  bool
	Unreachable      int
	Lost             uint64
	ConfigMismatches int
	Isolated         bool
}

// outages tracks which of the other owners in the ring are unreachable.
type outages struct {
	byID map[string]*contact
	lost uint64
}

// contact is this node's contact with one owner.
type contact struct {
	// boot names the process that was reached last. It is empty if none has been, or if its
	// loss is already counted.
	boot string
	// downSince is zero while the owner is reachable.
	downSince time.Time
	// unreachable is set once it has been down for unreachableAfter.
	unreachable bool
}

// countLoss counts the process that c last reached as lost, unless it has been counted.
func (o *outages) countLoss(c *contact) {
	if c.boot != "" {
		c.boot = ""
		o.lost++
	}
}

// watchOwnersLocked records which other owners are unreachable. It counts a lost process for each that
// has restarted or stays down.
func (m *Membership) watchOwnersLocked(now time.Time) {
	for _, id := range m.ring.Members() {
		if id == m.self.ID {
			continue
		}
		c := m.outages.byID[id]
		if c == nil {
			c = new(contact)
			m.outages.byID[id] = c
		}
		switch {
		case m.reachesLocked(id):
			boot := m.sessions.byID[id].boot.name
			if boot != c.boot { // it has restarted without leaving the ring
				m.outages.countLoss(c)
			}
			*c = contact{boot: boot}
		case c.downSince.IsZero():
			c.downSince = now
		case now.Sub(c.downSince) >= unreachableAfter:
			c.unreachable = true
			m.outages.countLoss(c)
		}
	}
}

// forgetDepartedLocked stops tracking the reachability of owners that are no longer in the ring.
func (m *Membership) forgetDepartedLocked() {
	for id, c := range m.outages.byID {
		state := m.placement.records[id].state
		if state == cluster.StateEvicted && !m.reachesLocked(id) { // perhaps sooner than unreachableAfter
			m.outages.countLoss(c)
		}
		if state != cluster.StateActive {
			delete(m.outages.byID, id)
		}
	}
}

// Status returns a snapshot.
func (m *Membership) Status() Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := Status{Ready: m.progress.ready, Lost: m.outages.lost}
	for id, c := range m.outages.byID {
		if c.unreachable && !m.reachesLocked(id) {
			s.Unreachable++
		}
	}
	owners := len(m.ring.Members())
	s.Isolated = owners <= 1 && !m.progress.contacted && m.seeds.errorSummary() != ""
	s.Majority = majority(owners-s.Unreachable, owners)
	for _, digest := range m.configDigestsLocked() {
		if digest != 0 && m.config != 0 && digest != m.config {
			s.ConfigMismatches++
		}
	}
	return s
}

// ConfigDigests returns the Options.ConfigDigest of this node and of each live member, by name.
func (m *Membership) ConfigDigests() map[string]uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.configDigestsLocked()
}

func (m *Membership) configDigestsLocked() map[string]uint64 {
	digests := make(map[string]uint64)
	for id, b := range currentBoots(m.table.boots()) {
		if b.State < cluster.StateLeaving {
			digests[id] = b.config
		}
	}
	digests[m.self.ID] = m.config
	return digests
}

// SetConfigDigest replaces Options.ConfigDigest, and gossips it.
func (m *Membership) SetConfigDigest(digest uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if digest != m.config {
		m.config = digest
		cluster.Signal(m.metaChanged)
	}
}
