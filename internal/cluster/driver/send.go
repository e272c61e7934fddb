package driver

import (
	"context"
	"runtime"
	"time"

	"github.com/murmurate/murmurate/internal/base/load"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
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
		if _, isHeartbeat := m.Body.(ownership.Heartbeat); isHeartbeat {
			l.heartbeats[m.Scope] = &ownershipItem{Message: m}
		} else {
			l.unsent = appendItem(l.unsent, &ownershipItem{Message: m})
		}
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
	for _, l := range d.peers.links {
		switch {
		case !active:
			l.takeUnsent() // discards them
		case l.process.ID == 0:
			d.peers.greetLocked(l)
		default:
			d.sendUnorderedLocked(l)
		}
	}

	if d.confirmer.sendsLater {
		d.confirmer.sendsLater = false
		base.Signal(d.sendWanted)
		return
	}
	for id, s := range d.streams.outgoing {
		if l := d.peers.byID[id]; active && l != nil && l.process == s.to {
			d.handoffs.enqueueBatchLocked(s, l, d.load)
			d.streams.pumpLocked(s, l)
		}
	}
}

// sendLoop sends the records and requests that calls wait for, until Close. It first yields, so that the
// calls that are ready to run can add theirs. Under load many calls then share a message, and without
// load none waits.
func (d *Driver) sendLoop() {
	for {
		select {
		case <-d.ctx.Done():
			return
		case <-d.o.Ledger.Messages():
		case <-d.sendWanted:
		}

		// Behind an application's own work a yield takes long, and few calls are waiting to add their items.
		l := d.o.Meter.Load()
		busyWithOtherWork := l.Delay > 0 && l.Queue == load.Empty
		if !busyWithOtherWork {
			runtime.Gosched()
		}
		d.update(func() {}) // every update queues the ledger's records, and sends what is queued
	}
}

// takeUnsent removes the link's heartbeats and Paxos messages, and returns them encoded.
func (l *link) takeUnsent() (items []byte) {
	for _, heartbeat := range l.heartbeats {
		if heartbeat != nil {
			items = appendItem(items, heartbeat)
		}
	}
	items = append(items, l.unsent...)
	clear(l.heartbeats[:])
	l.unsent = nil
	return items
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

	l.unanswered++
	d.peers.transmitLocked(l, message, within, func(*answer) { l.unanswered-- })
}

// needsAnswerLocked reports whether the next heartbeat on a link must be answered. The grant comes with
// the peer's own heartbeat, so an answer only says which process runs there, and what its clocks show.
func (ps *peers) needsAnswerLocked(l *link) bool {
	inOneCluster := l.clock.established != 0 && l.clock.established == ps.clockSync.established
	return !inOneCluster || l.refused || ps.now()-l.clock.at >= readingInterval
}

// greetInterval is the time between greetings on a link. A peer that becomes active ends the wait by
// sending its own greeting.
const greetInterval = 250 * time.Millisecond

// greetLocked sends an empty transport message to learn which process answers on a link, if that is due.
func (ps *peers) greetLocked(l *link) {
	up := l.peer.Reachable()
	justConnected := up && !l.greetedUp
	if l.greeting || (!justConnected && ps.now() < l.greetAt) {
		return
	}
	l.greeting = true
	l.greetedUp = up
	l.greetAt = ps.now() + greetInterval
	ps.transmitLocked(l, ps.greeting(), answerTimeout, func(*answer) { l.greeting = false })
}

// greeting returns a transport message without items.
func (ps *peers) greeting() []byte {
	h := header{From: ps.self}
	return h.withItems(nil)
}

// answerTimeout bounds the wait for an answer. A broken connection fails a transport message sooner.
const answerTimeout = 10 * time.Second

// queryTimeout bounds the wait in query.
const queryTimeout = time.Second

// query posts a transport message without items, and waits for the answer. The caller must not hold
// the lock.
func query(ctx context.Context, peer base.Peer, h *header) (a answer, ok bool) {
	reply, err := peer.Post(ctx, time.Now().Add(queryTimeout), encode(nil, h.code))
	if err != nil {
		return a, false
	}
	ok = decode(reply, a.code)
	return a, ok
}

// exchangeLocked posts a transport message from a new goroutine. That goroutine calls done under the lock,
// with the answer or with nil after a failure.
func (ps *peers) exchangeLocked(peer base.Peer, message []byte, within time.Duration, done func(*answer)) {
	deadline := time.Now().Add(within)
	ps.running.Go(func() {
		a := new(answer)
		reply, err := peer.Post(ps.ctx, deadline, message)
		if err != nil || !decode(reply, a.code) {
			a = nil
		}
		ps.core.update(func() { done(a) })
	})
}

// transmitLocked is exchangeLocked on a link, which learns from the outcome.
func (ps *peers) transmitLocked(l *link, message []byte, within time.Duration, done func(*answer)) {
	sent := ps.now()
	ps.exchangeLocked(l.peer, message, within, func(a *answer) {
		if a == nil {
			ps.noteRefusalLocked(l)
			if len(ps.dead) != len(ps.told.Dead) {
				ps.tellMachineLocked()
			}
			done(nil)
			return
		}

		took := max(ps.now()-sent, 1) // a roundTrip of 0 means unknown
		if l.roundTrip == 0 || took < l.roundTrip {
			l.roundTrip = took
		}
		ps.answeredLocked(l, a)
		ps.clockSync.noteTime(&l.clock, sent, &a.Time)
		done(a)
	})
}
