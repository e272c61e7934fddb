package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// One step of the machine can change every partition, and moving a million counters takes
// longer than a lease. So an operation only closes its partition and records the header at
// once. The rest joins the partition's backlog, which is worked off in the background, or
// as soon as something needs the partition.

// backlog is the table work that is due, in order for each partition.
type backlog struct {
	work  [][]func(limiter.Instant)
	queue []int // partitions that may have some
	// imported estimates the counters that queued imports will read from the other scope. That scope
	// may have been dropped, so allTablesLocked does not include them.
	imported int
}

// laterLocked adds work to a partition's backlog.
func (hs *holdings) laterLocked(p int, work func(limiter.Instant)) {
	if len(hs.backlog.work[p]) == 0 {
		hs.backlog.queue = append(hs.backlog.queue, p)
	}
	hs.backlog.work[p] = append(hs.backlog.work[p], work)
}

// catchUpLocked brings a partition's tables up to date with its headers.
func (hs *holdings) catchUpLocked(p int) {
	if len(hs.backlog.queue) == 0 || len(hs.backlog.work[p]) == 0 { // the first test avoids a cache miss
		return
	}

	work := hs.backlog.work[p]
	hs.backlog.work[p] = nil
	now := hs.system.Now()
	for _, do := range work {
		do(now)
	}

	hs.adoptChangesLocked(now, p)
	for _, t := range hs.scopes {
		if t == nil {
			continue
		}

		// Calls may use the partition only now that its counters are in place.
		if t.partitions[p].copy.Role == ownership.Owner {
			t.owned.Open(p)
		}
		if invariants.Enabled {
			t.checkInvariants(p)
		}
	}
}

// batchSizeLocked estimates how many partitions together have Scale.BatchCounters counters.
func (hs *holdings) batchSizeLocked() int {
	_, entries := hs.ledgerSize()
	counters := 1 + hs.backlog.imported + entries/2 // the table has the owned ones too
	for _, table := range hs.allTablesLocked() {
		counters += table.Len()
	}
	return max(hs.scale.Partitions/2*hs.scale.BatchCounters/counters, 1)
}

// runBacklogBatchLocked runs the backlog of one batch of partitions.
func (hs *holdings) runBacklogBatchLocked() {
	b := &hs.backlog
	for n := hs.batchSizeLocked(); n > 0 && len(b.queue) > 0; n-- {
		hs.catchUpLocked(b.queue[0])
		b.queue = b.queue[1:]
	}
	if len(b.queue) == 0 {
		b.imported = 0
	}
}
