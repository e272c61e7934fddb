package replica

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
func (r *Replica) isConfined(value []byte) bool {
	return r.config.Confined != nil && r.config.Confined(value)
}

// appendHeader appends the entry that begins a message and names this node's cluster. It has the form of a
// tombstone that is too old to keep, so a node without Config.Confined ignores it.
func (r *Replica) appendHeader(b []byte) []byte {
	if r.config.Confined == nil {
		return b
	}
	header := update{subject: limiter.Subject{Lo: r.cluster}, version: version{node: r.config.Node}, ended: true, age: TombstoneLife}
	return appendEntry(b, &header)
}

// isHeader reports whether u comes from appendHeader. No real change has the version counter 0.
func (u *update) isHeader() bool { return u.ended && u.counter == 0 }

// screen returns the updates of a peer's message that apply on this node. It keeps the confined records
// that a later Enter may need.
func (r *Replica) screen(sender uint64, updates []update) (accepted []update) {
	for i := range updates {
		u := &updates[i]
		switch {
		case !r.isConfined(u.value):
			// An ordinary override applies in every cluster.
		case sender == noCluster:
			continue // the sender repeats it when it enters a cluster, if it still holds then
		case sender == r.cluster:
			// It was made in this node's own cluster.
		case r.cluster == noCluster:
			r.of(sender).add(u) // this node will probably join the sender, and may get checks before then
		default:
			r.putAside(sender, u)
			continue
		}
		accepted = append(accepted, *u)
	}
	return accepted
}

// putAside keeps a confined record of another cluster.
func (r *Replica) putAside(cluster uint64, u *update) {
	if r.byCluster[cluster] == nil {
		r.output.PutAside = append(r.output.PutAside, u.node)
	}
	r.of(cluster).add(u)
}

// noteOwn remembers the confined records that this node makes before it is in a cluster. They are meant
// for the one that it is about to enter.
func (r *Replica) noteOwn(updates []update) {
	for i := range updates {
		if r.cluster == noCluster && r.isConfined(updates[i].value) {
			r.of(noCluster).add(&updates[i])
		}
	}
}

// Enter says that the node now belongs to a cluster, which any number but 0 identifies. continues is set if
// that cluster carries on with this node's counts, so that its confined records still hold. Otherwise those
// of the cluster replace them.
//
// Enter reports whether it has withdrawn a record.
func (r *Replica) Enter(now time.Duration, cluster uint64, continues bool) (withdrawn bool) {
	if cluster == r.cluster {
		return false
	}

	// Even the records that stay are applied again, which sends them to the peers under the new header.
	previous := r.removeConfined(now)
	next := []latestUpdates{r.of(cluster), r.of(noCluster)}
	if continues {
		next = append(next, previous)
	}
	for _, updates := range next {
		for _, u := range updates {
			r.apply(now, &u)
		}
	}
	r.endStep()

	for subject, u := range previous {
		current := r.records[subject]
		isBackOrReplaced := current != nil && !u.newerThan(current.version)
		if !isBackOrReplaced {
			withdrawn = true
		}
	}

	r.byCluster[r.cluster] = previous // a client can follow another cluster for a moment, and then return
	delete(r.byCluster, noCluster)
	delete(r.byCluster, cluster)
	r.cluster = cluster
	return withdrawn
}

// removeConfined deletes the confined records without leaving tombstones, and returns them.
func (r *Replica) removeConfined(now time.Duration) latestUpdates {
	removed := make(latestUpdates)
	for subject, held := range r.records {
		if r.isConfined(held.value) {
			removed[subject], _ = held.toUpdate(subject, now) // it is permanent, so never dormant
			r.drop(subject)
		}
	}
	return removed
}
