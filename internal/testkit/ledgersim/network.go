package ledgersim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/replication"
)

var errNoAnswer = errors.New("no answer")

// session is a node's [cluster.Peer] for another. It is worse than a real one, because each message
// has a delay of its own, and can overtake others. Peer is nil, so the methods that only a router needs panic.
type session struct {
	cluster.Peer
	from *node
	// to is the process at the other end. It is nil in a probe's session, which reaches any process at the address.
	to      *node
	address string
	// brokeAt is when the connection was last lost, or first made.
	brokeAt time.Duration
	// heldUntil delays the messages of the stream, while heartbeats still pass.
	heldUntil time.Duration
}

func (n *node) connect(address string, to *node) *session {
	return &session{from: n, to: to, address: address, brokeAt: n.w.now}
}

// host returns the host that has the address, or had it last. A host's address is its name.
func (s *session) host() *host {
	if s.to != nil {
		return s.to.host
	}
	var last *host
	for _, h := range s.from.w.hosts {
		if h.Name == s.address && (last == nil || last.node == nil) {
			last = h
		}
	}
	return last
}

// receiver returns the process that the session reaches now, or nil.
func (s *session) receiver() *node {
	h := s.host()
	if h == nil || h.side != s.from.side || (s.to != nil && h.node != s.to) {
		return nil
	}
	return h.node
}

func (s *session) Reachable() bool { return s.receiver() != nil }

func (s *session) Lasts() time.Duration {
	to := s.receiver()
	if to == nil {
		return 0
	}
	return s.from.w.now - max(s.brokeAt, s.from.movedAt, to.movedAt)
}

func (s *session) Refused() bool {
	h := s.host()
	if h == nil {
		return true // the host has been renamed
	}
	return h.node == nil && h.refuses && h.side == s.from.side
}

// Exited reports true only if the session was open when the process ended.
func (s *session) Exited() bool { return s.to != nil && s.Refused() && s.brokeAt < s.to.endedAt }

func (s *session) Idle() cluster.Peer { return s.from.connect(s.address, s.to) }

func (*session) NoteEcho(time.Duration) {}

func (*session) Close() {}

func (s *session) Send(message []byte, _ time.Duration) bool {
	to := s.receiver()
	if to != nil {
		s.carry(to, message, func([]byte) {})
	}
	return to != nil
}

func (s *session) Post(ctx context.Context, deadline time.Time, message []byte) ([]byte, error) {
	n := s.from
	to := s.receiver()
	if to == nil {
		return nil, cluster.ErrNotSent
	}

	var answer []byte
	sentAt := n.w.now
	s.carry(to, message, func(reply []byte) { n.within(n.w.latency, func() { answer = reply }) })
	isTooLate := func() bool { return int64(n.clock()) > deadline.UnixNano() }
	n.block(func() bool { return answer != nil || s.hasLost(to, sentAt) || isTooLate() || ctx.Err() != nil })
	if answer == nil {
		return nil, errNoAnswer
	}
	return answer, nil
}

// hasLost reports whether the connection has broken since a message was sent.
func (s *session) hasLost(to *node, sentAt time.Duration) bool {
	return s.receiver() != to || s.Lasts() < s.from.w.now-sentAt
}

// carry takes a message to the receiver's driver, and calls answered with the reply.
func (s *session) carry(to *node, message []byte, answered func([]byte)) {
	w := s.from.w
	sentAt := w.now
	name := s.from.Name
	message = slices.Clone(message)

	receive := func() { answered(to.driver.Receive(name, message)) }
	if w.intercept != nil && w.intercept(s.from, to, message, func() { to.update(receive) }) {
		return
	}

	delay := w.upTo(w.latency)
	if s.heldUntil > w.now && replication.InStream(message) {
		delay += s.heldUntil - w.now
	}
	w.after(delay, to, func() {
		// A message of a broken connection may be lost, or may still arrive, even after it was sent again.
		isDoubtful := s.hasLost(to, sentAt) || !s.from.alive()
		if to.side != s.from.side || (isDoubtful && w.oneIn(2)) {
			w.count("lost message of a driver")
			return
		}
		receive()
	})
}
