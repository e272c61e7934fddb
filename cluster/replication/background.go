package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	// The tables that the driver has made itself are swept every sweepInterval, by
	// sweepBudget slots each.
	sweepInterval = 100 * time.Millisecond
	sweepBudget   = 4096
	// After a batch of the backlog, the lock and the processor are left to checks for
	// restFactor times as long as the batch took.
	restFactor = 2
)

// background works off the backlog and sweeps, until Close.
func (d *Driver) background() {
	var rest time.Duration
	sweepAt := ownership.Never

	work := func() {
		if d.now() >= sweepAt {
			sweepAt = ownership.Never
			d.holdings.sweepLocked()
		}

		rest = 0
		if len(d.holdings.backlog.queue) > 0 {
			began := d.now()
			d.holdings.runBacklogBatchLocked()
			rest = d.restAfter(d.now() - began)
		}

		if sweepAt == ownership.Never && len(d.holdings.ownTablesLocked()) > 0 {
			sweepAt = d.lastTickWithin(sweepInterval)
		}
	}

	for d.update(work) {
		switch {
		case rest > 0:
			// Every update signals chores while there is a backlog, so only Close ends a rest.
			d.system.Wait(d.ctx.Done(), rest)
		case sweepAt != ownership.Never:
			d.system.Wait(d.chores, sweepAt-d.now())
		default:
			d.system.Wait(d.chores, cluster.Forever)
		}
	}
}

// restAfter returns the pause after a batch of the backlog that has taken so long.
func (d *Driver) restAfter(took time.Duration) time.Duration {
	if d.meter.Load().ShortOfCPU() {
		// Checks would use any time that they get, and a node that is stopping could not finish its handoff.
		return min(took, time.Millisecond)
	}
	return restFactor * took
}
