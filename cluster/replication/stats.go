package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// Stats is a snapshot of a Driver; see cluster.CustodyStatus.
type Stats struct {
	Leasing, CutOff         bool
	ClockSkew               time.Duration
	ReplicationLag          time.Duration
	Unsynced                int
	HandoffsIn, HandoffsOut uint64
	PendingIn, PendingOut   int
}

// Stats returns a snapshot. It holds the lock for one pass over the routes.
func (d *Driver) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()

	s := Stats{HandoffsIn: d.holdings.received, HandoffsOut: d.handoffs.sent, ClockSkew: d.clockSync.largestSkew()}
	if !d.activeLocked() {
		return s
	}

	r := d.authorityLocked()
	p := d.machine.Progress()
	now := d.now()
	s.Leasing = d.o.Replicas != nil && r.Departure() == ownership.Staying && r.inCluster()
	s.CutOff = s.Leasing && !r.HasLease(ownership.Primary, now) && len(p.Unreachable) > 0
	s.Unsynced = p.Unsynced
	s.PendingIn = p.Incoming
	s.PendingOut = p.Outgoing
	s.ReplicationLag = d.streams.lagLocked()
	return s
}
