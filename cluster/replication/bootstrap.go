package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// bootstrapAfter is how long a node waits for a peer to bring a cluster that gossip does not show.
const bootstrapAfter = 3 * time.Second

// activeLocked reports whether the node may talk to its peers. It may not while another
// node might have its name, nor after its membership has ended.
func (d *Driver) activeLocked() bool {
	v := d.view.Load()
	return d.machine != nil && d.activeSince != 0 && len(v.Announced()) > 0 && !v.Ended
}

// InCluster reports whether this node has a configuration.
func (d *Driver) InCluster() bool {
	r := d.published.Load()
	return r != nil && r.inCluster()
}

// FoundedWithin reports whether this node's cluster was started less than age ago, and not by a forced eviction.
func (d *Driver) FoundedWithin(age time.Duration) bool {
	r := d.published.Load()
	if r == nil {
		return false
	}
	chain := r.Config(ownership.Primary).Chain
	// A date far in the future comes from a wrong clock. It must not keep the cluster young for years.
	sinceFounded := time.Duration(d.system.Now().Wall - chain.Founded)
	return !chain.Forced() && sinceFounded.Abs() < age
}

// clusterID identifies a cluster by the microsecond in which it was founded. That is usually the same for
// the chains that replace its first one. It is never 0.
func clusterID(c ownership.Chain) uint64 { return uint64(c.Founded)/uint64(time.Microsecond) + 1 }

// noteClusterLocked calls Options.Enter if the node has another chain than before. previous may be nil.
func (d *Driver) noteClusterLocked(previous, next *routing) {
	c := next.Config(ownership.Primary)
	if !next.inCluster() || (previous != nil && previous.Config(ownership.Primary).Chain == c.Chain) {
		return
	}

	// A stranger adopts a configuration before it is admitted. So if that lists this node already, the
	// node has stored or founded it, or has been waited for.
	me := c.Member(d.self.ID)
	d.o.Enter(clusterID(c.Chain), me != nil && me.Status != ownership.Left)
}

// bootstrapLocked starts a cluster if there is none. Of nodes that start together, the one
// with the first name does that.
func (d *Driver) bootstrapLocked() {
	if d.authorityLocked().inCluster() || !d.activeLocked() {
		return
	}

	v := d.view.Load()
	if v.AwaitsCluster {
		return
	}

	// A peer may have founded a cluster so recently that gossip does not show it yet.
	now := d.system.Now()
	for name, l := range d.peers.links {
		unidentified := l.process.ID == 0
		foundsFirst := name < v.Self
		mayBringCluster := unidentified || l.inCluster || foundsFirst
		if mayBringCluster && ownership.Time(now.Mono) < d.activeSince+bootstrapAfter {
			return
		}
	}

	if d.mustAwaitDisksLocked(v) {
		d.awaitDisksLocked(v)
		return
	}

	e := ownership.Bootstrap{Wall: now.Wall}
	if d.disk.store != nil && !d.disk.hadState {
		// The data directory has no configuration, so only the placement says which other nodes may
		// have counters on their disks.
		e.Absent = v.Holders
	}

	d.postLocked(e)
	d.runLocked()
}
