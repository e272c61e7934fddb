package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/internal/timing/tick"
)

// update runs change under the lock. It then steps the machine, publishes the new authority and sends
// the queued messages. After Close it does nothing, and reports false.
func (d *Driver) update(change func()) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}

	// The ledger produces records without this lock. Queue them before anything that change sends.
	d.replicator.sendRecordsLocked()
	d.noteLoadLocked()
	// A peer's heartbeat often arrives just before the timer fires, so any update may be the tick's first.
	d.replicateLocked()
	change()
	if d.machine == nil {
		return true
	}

	d.collectEventsLocked()
	d.advanceLocked()
	d.yieldIfDueLocked()
	d.scheduleBacklogLocked()

	d.replicator.sendRecordsLocked()
	d.sendLocked()
	d.setTimerLocked()

	if d.reporter.hasMovesLocked() && d.now() >= d.progressAt+reportAfter {
		d.reporter.reportMovesLocked()
	}

	if invariants.Enabled {
		d.checkInvariantsLocked()
	}
	return true
}

// replicateLocked queues the changed counters for their replicas, if that is due.
func (d *Driver) replicateLocked() {
	if d.machine == nil {
		return
	}
	flushed := d.replicator.flushIfDueLocked()

	// Replication makes tables of its own, and nothing else tells the sweeper of those.
	if flushed && len(d.holdings.ownTablesLocked()) > 0 {
		cluster.Signal(d.chores)
	}
}

// noteLoadLocked tells the machine how busy the node is, before any other event makes it judge its peers.
func (d *Driver) noteLoadLocked() {
	if d.machine == nil {
		return
	}
	if current := d.meter.Refresh(); current != d.load {
		d.load = current
		d.postLocked(ownership.Load{Delay: current.Delay, PeerDelay: current.PeerDelay, ShortOfCPU: current.ShortOfCPU()})
	}
}

// collectEventsLocked queues the events that the driver has to poll for.
func (d *Driver) collectEventsLocked() {
	d.escrow.checkReconciledLocked()
	d.probes.runIfDueLocked()
	d.exits.checkLocked()
	d.streams.breakFullLocked()
	d.handoffs.endRestsLocked()
}

// advanceLocked steps the machine until it has nothing left to do, and publishes the result.
func (d *Driver) advanceLocked() {
	// A step can queue a Transfer. That makes its receiver congested, which is another event.
	d.runLocked()
	for d.handoffs.noteCongestionLocked() {
		d.runLocked()
	}

	if !d.yielded { // a client follows an owner's clock
		d.clockSync.sync(d.authorityLocked(), d.self, d.peers.links)
	}
	d.reviewNewcomerLocked()
	d.bootstrapLocked()

	// Publishing a new configuration forgets peers, which can queue more events.
	d.publishIfStaleLocked()
	for len(d.events) > 0 {
		d.runLocked()
		d.publishIfStaleLocked()
	}
	d.disk.noteDurableLocked(d.machine)
}

// scheduleBacklogLocked runs a small backlog at once, and leaves a large one to the background goroutine.
func (d *Driver) scheduleBacklogLocked() {
	partitions := len(d.holdings.backlog.queue)
	if partitions == 0 {
		return
	}

	if partitions <= d.holdings.batchSizeLocked() {
		d.holdings.runBacklogBatchLocked()
	} else {
		cluster.Signal(d.chores)
	}
}

// postLocked queues an event for the machine.
func (d *Driver) postLocked(e ownership.Event) { d.events = append(d.events, input{event: e}) }

// runLocked steps the machine until no event is left.
func (d *Driver) runLocked() {
	for len(d.events) > 0 { // a step can queue more
		in := d.events[0]
		d.events[0] = input{} // so that its counters can be collected
		d.events = d.events[1:]
		_ = d.stepLocked(in) // only an eviction fails, and that is not queued
	}
}

// stepLocked feeds the machine one event and carries out its output. Messages are only queued:
// they leave after the new authority is published.
func (d *Driver) stepLocked(in input) error {
	out := d.machine.Step(d.now(), in.event)
	if s := d.o.Simulation; s != nil {
		s.Observe(out)
	}

	d.stale = true
	d.wake = out.Wake
	for _, op := range out.Ops {
		d.applyLocked(op, in)
	}

	for i := range out.Messages {
		d.dispatchLocked(out.Messages[i])
	}
	for _, request := range out.Place {
		d.rings.placeLocked(request)
	}

	d.reporter.reportOutdatedLocked(out.Outdated)
	if out.Save != nil {
		d.disk.saveStateLocked(out.Save)
	}

	if out.Reconcile != 0 {
		d.escrow.askToReconcileLocked(out.Reconcile)
	}
	return out.Err
}

// pollInterval is the time between attempts to greet a peer or to start a cluster, and between checks
// of whether the escrow has been reconciled.
const pollInterval = 25 * time.Millisecond

// setTimerLocked schedules the next tick, for the machine, a flush, a poll, a probe or the end of a rest.
func (d *Driver) setTimerLocked() {
	now := d.now()
	wake := d.wake
	connecting := d.activeLocked() && (d.peers.unidentified > 0 || !d.published.Load().inCluster())
	if d.escrow.reconcile != 0 || connecting {
		// Use a multiple of the interval, so that frequent updates do not keep postponing the poll.
		wake = min(wake, tick.Next(now, pollInterval))
	}

	if d.holdings.tracksChangesLocked() {
		wake = min(wake, d.replicator.flushAt)
	}
	if d.probes.next != 0 {
		wake = min(wake, d.probes.next)
	}
	wake = min(wake, d.handoffs.nextRestEndLocked())

	// If the time has passed, the timer may have fired already, and must be set again.
	if wake != d.timerAt || wake <= now {
		d.timerAt = wake
		d.timer.Reset(wake - now)
		d.meter.Expect(wake - now)
	}
}

// timerFired runs a tick, unless one already waits for the lock. Each update sets an overdue timer
// again, so on a throttled node ticks would otherwise pile up, and starve the peers' messages.
func (d *Driver) timerFired() {
	if d.tickWaits.Swap(true) {
		return
	}
	d.update(func() {
		d.tickWaits.Store(false)
		d.tickLocked()
	})
}

// tickLocked wakes the machine. It also tells it how many partitions to hand off at a time, which depends
// on how many counters they have now.
func (d *Driver) tickLocked() {
	if n := d.holdings.scopes[ownership.Primary].ownedPerBatch(d.scale.BatchCounters); n != d.maxTransfers {
		d.maxTransfers = n
		d.postLocked(ownership.MaxTransfers(n))
	}
	d.noteDurableLocked()
	d.postLocked(ownership.Tick{})
}
