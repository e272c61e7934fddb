package driver

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// flushAfter is how long an owner collects changes of available limits.
	flushAfter = 20 * time.Millisecond
	// The tables that the driver has made itself are swept every sweepInterval, by
	// sweepBudget slots each.
	sweepInterval = 100 * time.Millisecond
	sweepBudget   = 4096
	// After a batch of the backlog, the lock and the processor are left to checks for
	// restFactor times as long as the batch took.
	restFactor = 2
)

// background replicates changes, works off the backlog and sweeps, until Close.
func (d *Driver) background() {
	var news [2]<-chan struct{}
	var flush, sweep, rest <-chan time.Time
	look := func() {
		if rest == nil && len(d.backlog.queue) > 0 {
			began := time.Now()
			d.runBacklogBatch()
			rest = time.After(restFactor * time.Since(began))
		}
		for scope, t := range d.scopes {
			if news[scope] = nil; t != nil && flush == nil { // or nearly every check would wake this goroutine
				news[scope] = t.owned.News()
			}
		}
		if sweep == nil && len(d.ownTables()) > 0 {
			sweep = time.After(sweepInterval)
		}
	}
	for d.update(look) {
		chores := d.chores
		if rest != nil {
			chores = nil
		}
		select {
		case <-d.ctx.Done():
		case <-chores:
		case <-rest:
			rest = nil
		case <-news[ownership.Primary]:
			flush = time.After(flushAfter)
		case <-news[ownership.Provisional]:
			flush = time.After(flushAfter)
		case <-flush:
			flush = nil
			d.update(func() {
				d.flush(ownership.Primary)
				d.flush(ownership.Provisional)
			})
		case <-sweep:
			sweep = nil
			d.update(d.sweep)
		}
	}
}

func (d *Driver) allTables() []*limiter.Table {
	list := []*limiter.Table{d.changedApart}
	for _, t := range d.scopes {
		if t != nil {
			list = append(list, t.owned, t.replicas, t.strays)
		}
	}
	return slices.DeleteFunc(list, func(t *limiter.Table) bool { return t == nil })
}

// ownTables lists the tables that the driver has made, and must therefore sweep.
func (d *Driver) ownTables() []*limiter.Table {
	return slices.DeleteFunc(d.allTables(), func(t *limiter.Table) bool { return t == d.o.Table || t == d.o.Replicas })
}

func (d *Driver) sweep() {
	for _, table := range d.ownTables() {
		table.Sweep(d.o.Clock.Now(), sweepBudget)
	}
	if d.changedApart != nil && !hasCounters(d.changedApart) {
		d.changedApart = nil
	}
	for _, t := range d.scopes {
		if t == nil {
			continue
		}
		for _, spare := range [...]**limiter.Table{&t.strays, &t.replicas} {
			if *spare != nil && *spare != d.o.Replicas && !t.uses(*spare) {
				*spare = nil
			}
		}
	}
}

// uses reports whether table, which is t.strays or t.replicas, has a partition.
func (t *tables) uses(table *limiter.Table) bool {
	for p := range t.partitions {
		if (table == t.strays && t.partitions[p].hasStray) || (table == t.replicas && t.in[p] == inReplicas) {
			return true
		}
	}
	return false
}

// checkReconciled answers the machine's request to reconcile once no conserved usage is pending.
func (d *Driver) checkReconciled() {
	if d.reconcile == 0 || d.spentEscrow() {
		return
	}
	d.post(ownership.Reconciled{Serial: d.reconcile})
	d.reconcile = 0
}

// spentEscrow reports whether the node has conserved usage to reconcile, or may soon have.
func (d *Driver) spentEscrow() bool {
	return d.owner != nil && d.owner.share != nil && (d.owner.share.PendingConserved() || d.now() < d.escrowHeld)
}

func hasCounters(t *limiter.Table) bool { return !t.Empty() }
