package replication

import (
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// A newcomer is a node that has started on an empty data directory, and cannot tell yet whether a cluster
// with durable counts exists. If its seeds do not answer, it founds a cluster for the ordinary limits. But it
// refuses durable calls, because it would count them from zero.

var errNewcomer = fmt.Errorf("%w: this node has started with an empty data directory, and has not reached another node in cluster.join",
	cluster.ErrNotKept)

// AwaitsSeeds reports whether this node refuses durable calls because it is a newcomer.
func (d *Driver) AwaitsSeeds() bool {
	r := d.published.Load()
	return r != nil && d.awaitsSeeds(r)
}

// awaitsSeeds is AwaitsSeeds for r. Calls to a node that is in no cluster wait for one anyway.
func (d *Driver) awaitsSeeds(r *routing) bool { return d.disk.newcomer.Load() && r.inCluster() }

// newcomerError returns the answer of a newcomer to a durable call.
func (d *Driver) newcomerError() error {
	if d.view.Load().SeedsPending {
		return errNewcomer
	}
	return d.tryAgain() // it is about to merge with the nodes that it has met
}

// reviewNewcomerLocked ends the refusals of a newcomer that has found its cluster.
func (d *Driver) reviewNewcomerLocked() {
	if d.disk.newcomer.Load() && d.hasFoundClusterLocked() {
		d.disk.noteClusterFoundLocked()
	}
}

// hasFoundClusterLocked reports whether a newcomer has no more reason to doubt the cluster that it is in, or will be in.
func (d *Driver) hasFoundClusterLocked() bool {
	v := d.view.Load()
	r := d.authorityLocked()
	c := r.Config(ownership.Primary)
	switch {
	case !r.inCluster():
		return !v.SeedsPending
	case c.Chain.Founder.ID != d.self.ID:
		// The members may have found this node although its seeds are out of date. But a cluster without
		// another disk may be as new as this node.
		hasOtherDisk := func(m ownership.Member) bool { return m.ID != d.self.ID && !m.Diskless() }
		return !v.SeedsPending || slices.ContainsFunc(c.Members, hasOtherDisk)
	default:
		// Gossip reaches the others a moment before the two clusters merge, or long before if a port is blocked.
		return !v.SeedsPending && len(ownersOutside(v, r)) == 0
	}
}

// ownersOutside returns the sorted names of the owners that gossip knows, and the configuration does not list.
func ownersOutside(v *cluster.View, r *routing) []string {
	known := slices.AppendSeq(slices.Clone(v.Holders), maps.Keys(v.Sessions))
	outside := slices.DeleteFunc(known, r.lists)
	slices.Sort(outside)
	return slices.Compact(outside)
}

// describeNewcomer says what a newcomer waits for, and how to end the wait.
func describeNewcomer(v *cluster.View, r *routing) string {
	const refusal = "this node has started with an empty data directory, and refuses quotas until "
	if outside := ownersOutside(v, r); len(outside) > 0 && !v.SeedsPending {
		return refusal + "it is in one cluster with " + outside[0] + "; start that node, or restore the connection between the peer ports (cluster.peer)"
	}
	return refusal + "it reaches another node in cluster.join; start one of them or restore the connection, " +
		"or remove cluster.join if this is the only node"
}
