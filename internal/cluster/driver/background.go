package driver

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing/tick"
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
	// A nil channel disables its case of the select below.
	var sweep, rest <-chan time.Time

	prepare := func() {
		if rest == nil && len(d.holdings.backlog.queue) > 0 {
			began := time.Now()
			d.holdings.runBacklogBatchLocked()
			rest = time.After(d.restAfter(time.Since(began)))
		}

		if sweep == nil && len(d.holdings.ownTablesLocked()) > 0 {
			sweep = tick.After(sweepInterval)
		}
	}

	for d.update(prepare) {
		// Every update signals chores while there is a backlog, so ignore it until the rest is over.
		chores := d.chores
		if rest != nil {
			chores = nil
		}
		select {
		case <-d.ctx.Done():
		case <-chores:
		case <-rest:
			rest = nil
		case <-sweep:
			sweep = nil
			d.update(d.holdings.sweepLocked)
		}
	}
}

// restAfter returns the pause after a batch of the backlog that has taken so long.
func (d *Driver) restAfter(took time.Duration) time.Duration {
	if d.o.Meter.Load().ShortOfCPU() {
		// Checks would use any time that they get, and a node that is stopping could not finish its handoff.
		return min(took, time.Millisecond)
	}
	return restFactor * took
}
