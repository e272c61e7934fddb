package overrides

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A confined record, such as the reset of a policy, holds only in the cluster in which it was made. But
// two clusters that meet exchange their records before they have decided which one joins the other.
// So each message names the cluster of its sender. A node puts the confined records of another cluster
// aside, and exchanges its own for them if it joins that cluster.

// noCluster is the cluster of a node that has yet to found or join one.
const noCluster = 0

// confinement is the state for confined records.
type confinement struct {
	// cluster is the argument of the latest Enter.
	cluster uint64
	// byCluster has the confined records of the other clusters that this node has met. Under noCluster it
	// has those that it has made itself before its first Enter.
	byCluster map[uint64]latestUpdates
}

// latestUpdates has the highest version of each subject.
type latestUpdates map[limiter.Subject]update

func (l latestUpdates) add(u *update) {
	if known, found := l[u.subject]; !found || u.newerThan(known.version) {
		l[u.subject] = *u
	}
}

// of returns the confined records of a cluster. The caller may add to them.
func (c *confinement) of(cluster uint64) latestUpdates {
	if c.byCluster[cluster] == nil {
		c.byCluster[cluster] = make(latestUpdates)
	}
	return c.byCluster[cluster]
}

// isConfined reports whether the value is that of a confined record.
func (m *Overrides) isConfined(value []byte) bool { return m.o.Confined != nil && m.o.Confined(value) }

// appendHeaderLocked appends the update that begins a message and names this node's cluster. It has the form of a
// tombstone that is too old to keep, so a node without Options.Confined ignores it.
func (m *Overrides) appendHeaderLocked(b []byte) []byte {
	if m.o.Confined == nil {
		return b
	}
	header := update{subject: limiter.Subject{Lo: m.cluster}, version: version{node: m.o.Node}, ended: true, age: tombstoneLife}
	return appendUpdate(b, &header)
}

// cutHeader returns the sender's cluster and the other updates of a message. Without a header, the
// cluster is noCluster.
func cutHeader(updates []update) (cluster uint64, rest []update) {
	if len(updates) == 0 || !updates[0].isHeader() {
		return noCluster, updates
	}
	return updates[0].subject.Lo, updates[1:]
}

// isHeader reports whether u comes from appendHeaderLocked. No real change has the version counter 0.
func (u *update) isHeader() bool { return u.ended && u.counter == 0 }

// screenLocked returns the updates of a peer's message that apply on this node. It keeps the confined records
// that a later Enter may need.
func (m *Overrides) screenLocked(message []update) (accepted []update) {
	sender, updates := cutHeader(message)
	for i := range updates {
		u := &updates[i]
		switch {
		case !m.isConfined(u.value):
			// An ordinary override applies in every cluster.
		case sender == noCluster:
			continue // the sender repeats it when it enters a cluster, if it still holds then
		case sender == m.cluster:
			// It was made in this node's own cluster.
		case m.cluster == noCluster:
			m.of(sender).add(u) // this node will probably join the sender, and may get checks before then
		default:
			m.putAsideLocked(sender, u)
			continue
		}
		accepted = append(accepted, *u)
	}
	return accepted
}

// putAsideLocked keeps a confined record of another cluster.
func (m *Overrides) putAsideLocked(cluster uint64, u *update) {
	if m.byCluster[cluster] == nil {
		m.o.Logger.Warn("a node of another cluster has reset a policy; that applies here only if this node joins that cluster", "reset_on", u.node)
	}
	m.of(cluster).add(u)
}

// noteOwnLocked remembers the confined records that this node makes before it is in a cluster. They are meant
// for the one that it is about to enter.
func (m *Overrides) noteOwnLocked(updates []update) {
	for i := range updates {
		if m.cluster == noCluster && m.isConfined(updates[i].value) {
			m.of(noCluster).add(&updates[i])
		}
	}
}

// Enter says that the node now belongs to a cluster, which any number but 0 identifies. continues is set if
// that cluster carries on with this node's counts, so that its confined records still hold. Otherwise those
// of the cluster replace them.
//
// Enter reports whether it has withdrawn a record. The caller must then call Flush before it stores
// that the node is in the cluster, or a restart would take the record for one of that cluster.
func (m *Overrides) Enter(cluster uint64, continues bool) (withdrawn bool) {
	now := time.Now()
	m.mu.Lock()
	if cluster == m.cluster {
		m.mu.Unlock()
		return false
	}

	// Even the records that stay are applied again, which sends them to the peers under the new header.
	previous := m.removeConfinedLocked(now)
	next := []latestUpdates{m.of(cluster), m.of(noCluster)}
	if continues {
		next = append(next, previous)
	}
	var changed []limiter.Subject
	for _, updates := range next {
		for _, u := range updates {
			changed = append(changed, m.applyLocked([]update{u}, now)...)
		}
	}

	for subject, u := range previous {
		changed = append(changed, subject)
		current := m.records[subject]
		isBackOrReplaced := current != nil && !u.newerThan(current.version)
		if !isBackOrReplaced {
			withdrawn = true
		}
	}

	m.byCluster[m.cluster] = previous // a client can follow another cluster for a moment, and then return
	delete(m.byCluster, noCluster)
	delete(m.byCluster, cluster)
	m.cluster = cluster
	m.mu.Unlock()

	m.notify(changed)
	return withdrawn
}

// removeConfinedLocked deletes the confined records without leaving tombstones, and returns them.
func (m *Overrides) removeConfinedLocked(now time.Time) latestUpdates {
	removed := make(latestUpdates)
	for subject, r := range m.records {
		if m.isConfined(r.value) {
			removed[subject] = r.toUpdate(subject, now)
			m.tallyLocked(r, -1)
			delete(m.records, subject)
			m.markUnsavedLocked(subject)
		}
	}
	return removed
}
