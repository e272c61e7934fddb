package driver

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/tick"
	"github.com/murmurate/murmurate/internal/cluster/fallback"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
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

// allTablesLocked lists the tables that exist in both scopes.
func (hs *holdings) allTablesLocked() []*limiter.Table {
	list := []*limiter.Table{hs.changedApart}
	for _, t := range hs.scopes {
		if t != nil {
			list = append(list, t.owned, t.replicas, t.strays, t.scratch)
		}
	}
	return slices.DeleteFunc(list, func(t *limiter.Table) bool { return t == nil })
}

// ownTablesLocked lists the tables that the driver has made, and must therefore sweep.
func (hs *holdings) ownTablesLocked() []*limiter.Table {
	return slices.DeleteFunc(hs.allTablesLocked(), func(t *limiter.Table) bool { return t == hs.o.Table || t == hs.o.Replicas })
}

// sweepLocked removes expired counters from the driver's own tables, and frees those that are not in use.
func (hs *holdings) sweepLocked() {
	for _, table := range hs.ownTablesLocked() {
		table.Sweep(hs.o.Clock.Now(), sweepBudget)
	}
	if hs.changedApart != nil && !hasCounters(hs.changedApart) {
		hs.changedApart = nil
	}

	for _, t := range hs.scopes {
		if t == nil {
			continue
		}
		t.scratch = nil
		if t.strays != nil && !t.hasStrays() {
			t.strays = nil
		}
		if t.replicas != nil && t.replicas != hs.o.Replicas && !t.hasReplicas() {
			t.replicas = nil
		}
	}
}

// hasReplicas reports whether any partition is in t.replicas.
func (t *tables) hasReplicas() bool { return slices.Contains(t.in[:], inReplicas) }

// hasStrays reports whether any partition is in t.strays.
func (t *tables) hasStrays() bool {
	for p := range t.partitions {
		if t.partitions[p].hasStray {
			return true
		}
	}
	return false
}

// escrow tracks what this node has admitted from its own part of the conserved limits. The machine must
// not give that part up before the owners have been charged.
type escrow struct {
	*env

	// share has the usage that is yet to be charged. It is nil until NewOwner, and on a node without shares.
	share *fallback.Share
	// reconcile is the serial number of the machine's open request to reconcile, or 0.
	reconcile uint64
	// heldUntil is when the last hold on the escrow lapses.
	heldUntil ownership.Time
}

// askToReconcileLocked records a request of the machine, and answers it at once if it can.
func (e *escrow) askToReconcileLocked(serial uint64) {
	e.reconcile = serial
	e.checkReconciledLocked()
}

// noteHoldLocked records a hold on the escrow that lapses at that time.
func (e *escrow) noteHoldLocked(until ownership.Time) { e.heldUntil = max(e.heldUntil, until) }

// checkReconciledLocked answers the machine's request to reconcile once no conserved usage is pending.
func (e *escrow) checkReconciledLocked() {
	if e.reconcile == 0 || e.isSpentLocked() {
		return
	}
	e.core.postLocked(ownership.Reconciled{Serial: e.reconcile})
	e.reconcile = 0
}

// isSpentLocked reports whether the node has conserved usage to reconcile, or may soon have.
func (e *escrow) isSpentLocked() bool {
	if e.share == nil {
		return false
	}

	// An open hold on the escrow becomes pending usage if it is confirmed.
	return e.share.PendingConserved() || e.now() < e.heldUntil
}

func hasCounters(t *limiter.Table) bool { return !t.Empty() }
