package replication

import (
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/overload"
)

// dispatchLocked queues an ownership message: for this node's machine, on a stream, or on a link. An
// unordered message for a member without a link is dropped.
func (d *Driver) dispatchLocked(m ownership.Message) {
	l := d.peers.byID[m.To.ID]
	switch {
	case m.To.ID == d.self.ID:
		d.postLocked(&m)
	case m.Ordered():
		d.dispatchOrderedLocked(&m)
	case l != nil:
		l.addUnsent(&m)
		if s := d.streams.outgoing[m.To.ID]; s != nil {
			s.retry(d.now(), l, d.published.Load().Config(ownership.Primary).Lease)
		}
	}
}

// sendLocked publishes the authority, and then sends what is queued.
func (d *Driver) sendLocked() {
	// A message may tell a peer that this node has given up a partition or its lease. Checks must see
	// that before the peer can act on it.
	d.publishIfStaleLocked()

	active := d.activeLocked()
	for _, l := range d.peers.inTurn {
		switch {
		case !active:
			l.takeUnsent() // discards them
		case l.process.ID == 0:
			d.peers.greetLocked(l)
		default:
			d.sendUnorderedLocked(l)
		}
	}

	if d.confirmer.takeSendsLaterLocked() {
		cluster.Signal(d.sendWanted)
		return
	}
	for _, s := range d.streams.inTurn {
		if l := d.peers.byID[s.to.ID]; active && l != nil && l.process == s.to {
			d.handoffs.enqueueBatchLocked(s, l.roundTrip, d.load)
			d.streams.pumpLocked(s, l)
		}
	}
}

// sendLoop sends the records and requests that calls wait for, until Close. It first yields, so that the
// calls that are ready to run can add theirs. Under load many calls then share a message, and without
// load none waits.
func (d *Driver) sendLoop() {
	for running := true; running; {
		d.system.Wait(d.sendWanted, cluster.Forever)

		// Behind an application's own work a yield takes long, and few calls are waiting to add their items.
		l := d.meter.Load()
		busyWithOtherWork := l.Delay > 0 && l.Queue == overload.Empty
		if !busyWithOtherWork {
			d.system.Yield()
		}
		running = d.update(func() {}) // every update queues the ledger's records, and sends what is queued
	}
}

// heartbeatsInFlight is how many heartbeats may be unanswered on all links together, although
// each link may have one. Further ones would only pile up at peers that are overloaded.
const heartbeatsInFlight = 32

// sendUnorderedLocked sends a link's Paxos messages, and its heartbeats unless it has too many in flight.
func (d *Driver) sendUnorderedLocked(l *link) {
	onlyHeartbeats := len(l.unsent) == 0
	tooManyInFlight := l.unanswered*len(d.peers.links) >= heartbeatsInFlight
	if onlyHeartbeats && tooManyInFlight {
		return
	}

	items := l.takeUnsent()
	if len(items) == 0 {
		return
	}

	within := max(d.published.Load().Config(ownership.Primary).Lease, d.Timeout())
	h := d.streams.headerLocked(l.process)
	message := h.withItems(items)
	if onlyHeartbeats && !d.peers.needsAnswerLocked(l) && l.peer.Send(message, within) {
		return
	}

	d.peers.postUnorderedLocked(l, message, within)
}

// dispatchOrderedLocked queues an ownership message on its stream, or defers it to a batch. If the
// stream has broken in this epoch, earlier messages are lost, so this one is dropped too.
func (d *Driver) dispatchOrderedLocked(m *ownership.Message) {
	s := d.streams.toLocked(m.To)
	if s == nil || s.broken[m.Scope] == m.Version {
		return
	}

	switch m.Body.(type) {
	case ownership.Snapshot, ownership.Drop, ownership.Fetch, ownership.Merge, ownership.Discard:
		s.handoff.postpone(m)
	case ownership.Ack:
		d.disk.acknowledgeLocked(m)
	case ownership.Transfer:
		d.replicator.sendLastRecordsLocked() // the new owner must have every record before it decides a call
		d.reporter.noteHandoffLocked()
		d.handoffs.enqueueTransferLocked(s, m)
	default:
		d.streams.enqueueOwnershipLocked(s, m, nil)
	}
}
