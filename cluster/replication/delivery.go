package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/invariants"
)

// Most messages of a stream are sent one way, because an answer would wake up both nodes once more. The
// receiver acknowledges them cumulatively, in the header of the next message that it sends anyway. At the
// latest that is a heartbeat. A message is posted, and so answered, only if its sender must soon know
// that it has arrived.

// carrier takes the messages of a stream to its receiver. Its methods need the lock, and do not wait.
type carrier interface {
	// sendOneWay sends a message that gets no answer. It reports false if it cannot do that now.
	sendOneWay(message []byte) bool
	// post sends a message, and later calls done under the lock, with the answer or with nil after a failure.
	post(message []byte, done func(*answer))
	// connectedFor returns how long the connection has been up without a break.
	connectedFor() time.Duration
	// shortestRoundTrip returns the least time in which the receiver has answered, or 0.
	shortestRoundTrip() time.Duration
}

// pumpLocked sends as much of a stream as its window allows.
func (ss *streamSet) pumpLocked(s *stream, c carrier) {
	if s.paused {
		return
	}

	if invariants.Enabled {
		s.checkInvariants()
	}

	size := 0
	for i, m := range s.window() {
		if size >= windowBytes {
			break
		}
		size += len(m.items)
		if m.state != unsent && m.state != failed {
			continue
		}

		h := ss.headerLocked(s.to)
		h.Number = m.number
		h.Oldest = s.queue[0].number
		message := h.withItems(m.items)

		// The answers to the second half of the window make room long before the next heartbeat would.
		windowFills := i >= window/2 || size >= windowBytes/2
		needsAnswer := windowFills || m.state == failed || s.handoff.isPacedBy(m)
		if !needsAnswer && c.sendOneWay(message) {
			m.state = sentOneWay
			m.sentAt = ss.now()
			continue
		}

		m.state = posted
		c.post(message, func(a *answer) {
			s.settle(m, a)
			s.handoff.restIfSlow(m, ss.now(), c.shortestRoundTrip())
		})
	}
}

// headerLocked returns the header of a message to a process. It acknowledges that process's stream.
func (ss *streamSet) headerLocked(to ownership.Process) header {
	h := header{From: ss.self, To: to}
	if in := ss.inboxes[to.ID]; in != nil && in.from == to {
		h.Delivered = in.next
	}
	return h
}

// window returns the messages that can have been sent.
func (s *stream) window() []*streamMessage { return s.queue[:min(len(s.queue), window)] }

// settle records the outcome of posting m. a is nil if no answer has come.
func (s *stream) settle(m *streamMessage, a *answer) {
	if a == nil || !a.Accepted {
		// Without the pause, a peer that is down would be retried in a busy loop.
		m.state = failed
		s.paused = true
		return
	}

	// Answers can arrive out of order, so m may release later messages too, or none.
	m.state = acknowledged
	s.acknowledgeBefore(a.Delivered)
}

// acknowledgeBefore records that the receiver has delivered all messages before that number.
func (s *stream) acknowledgeBefore(number uint64) {
	for _, m := range s.window() {
		if m.number >= number {
			break
		}
		// A posted message still waits for its answer, by whose time a handoff is paced.
		if m.state == sentOneWay {
			m.state = acknowledged
		}
	}

	for len(s.queue) > 0 && s.queue[0].state == acknowledged {
		s.bytes -= len(s.queue[0].items)
		s.queue[0] = nil
		s.queue = s.queue[1:]
	}
	if len(s.queue) == 0 {
		s.largest = 0
	}

	if invariants.Enabled {
		s.checkInvariants()
	}
}

// retry lets the stream send again what may not have arrived. It is called whenever a heartbeat or a
// Paxos message goes to the receiver. A lease is long enough for several of its acknowledgments.
func (s *stream) retry(now ownership.Time, c carrier, lease time.Duration) {
	s.paused = false
	for _, m := range s.window() {
		if m.state != sentOneWay {
			continue
		}
		// A connection loses messages only when it breaks. But a receiver can also drop one that it
		// reads too late, or while it takes no part in the cluster.
		age := now - m.sentAt
		brokeSince := c.connectedFor() < age
		if brokeSince || age >= lease {
			m.state = failed
		}
	}
}

// noteDeliveredLocked passes the acknowledgment in a header to the stream that it is about.
func (ss *streamSet) noteDeliveredLocked(h *header) {
	// An earlier process of this node has used the same numbers for other messages.
	if h.To != ss.self {
		return
	}
	if s := ss.outgoing[h.From.ID]; s != nil && s.to == h.From {
		s.acknowledgeBefore(h.Delivered)
	}
}
