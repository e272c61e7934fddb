package replication

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	// fullMessageBytes is the size at which a stream starts a new transport message.
	fullMessageBytes = 32 << 10
	// smallMessageBytes is the initial capacity of a message. It is enough for a few confirmed calls.
	smallMessageBytes = 512
	// streamNumberShift gives each stream of a process its own range of message numbers.
	streamNumberShift = 32
	// window bounds the messages that are sent and not acknowledged, and windowBytes their size.
	// A heartbeat or a handoff can wait behind that much.
	window      = 32
	windowBytes = 256 << 10
	// maxQueuedBytes is how much may wait for one peer, apart from the largest item, before
	// its stream counts as broken.
	maxQueuedBytes = 64 << 20
)

// stream delivers items to one process, once and in order. It packs them into numbered transport
// messages, which are pipelined, and are sent again until they are acknowledged, over any connection.
// delivery.go sends them.
//
// Invariants:
//   - The messages in queue have consecutive numbers, which end just before next.
//   - The first message in queue is not acknowledged. Later ones may be.
//   - bytes is the size of the items in queue.
//   - largest is 0 if queue is empty.
type stream struct {
	to ownership.Process
	// queue starts at the oldest message that is not acknowledged. Only its last message can grow.
	queue []*streamMessage
	bytes int
	// largest is the size of the largest item that was split into pieces since the queue was last empty.
	largest int
	next    uint64 // the number of the next transport message
	// paused is set after a failure, until the next heartbeat.
	paused bool

	// The handoffSender and the confirmer keep these. They end with the messages that they refer to.
	handoff handoff
	replies awaitedReplies

	// By scope: the latest configuration that the stream has carried, and the one in
	// which it broke.
	carried, broken [2]ownership.Version
}

// streamMessage is one transport message of a stream.
type streamMessage struct {
	number uint64
	items  []byte
	state  deliveryState
	queued ownership.Time // when its first item was added
	sentAt ownership.Time // when it was sent one way
}

type deliveryState uint8

const (
	// unsent is the only state in which a message can grow.
	unsent deliveryState = iota
	// sentOneWay means that the message gets no answer, and waits for a cumulative acknowledgment.
	sentOneWay
	// posted means that the message waits for its own answer.
	posted
	// failed means that the message must be posted again.
	failed
	acknowledged
)

// streamSet has the streams to the other owners, and the inboxes for theirs.
//
// Invariants:
//   - outgoing and inboxes are keyed by the ID of the process at the other end.
//   - inTurn has each stream of outgoing once.
type streamSet struct {
	*env

	outgoing map[ownership.ID]*stream
	// inTurn has the same streams, in the order in which they are served.
	inTurn  []*stream
	inboxes map[ownership.ID]*inbox
	// opened counts the streams that this process has opened.
	opened uint64
}

func newStreamSet(e *env) *streamSet {
	return &streamSet{
		env:      e,
		outgoing: make(map[ownership.ID]*stream),
		inboxes:  make(map[ownership.ID]*inbox),
	}
}

// forgetUnneededLocked drops the streams and inboxes that the configurations no longer need. isKnown
// reports whether a node is a member or has a link.
func (ss *streamSet) forgetUnneededLocked(r *routing, isKnown func(ownership.ID) bool) {
	maps.DeleteFunc(ss.inboxes, func(id ownership.ID, _ *inbox) bool { return !isKnown(id) })
	for _, s := range ss.inTurn {
		if !r.IsVoter() || !r.Votes(s.to) {
			s.abandon()
			delete(ss.outgoing, s.to.ID)
		}
	}
	ss.orderLocked()
}

// orderLocked replaces inTurn. The order begins after this node's own ID, so that the nodes do not all
// serve the same peer first. A loop over the previous slice can go on.
func (ss *streamSet) orderLocked() {
	ss.inTurn = slices.SortedFunc(maps.Values(ss.outgoing), func(a, b *stream) int {
		return cmp.Compare(a.to.ID-ss.self.ID, b.to.ID-ss.self.ID)
	})
}

// toLocked returns the stream to a process, opening it if necessary. It returns nil if the
// member has restarted, and already has a stream to its newer process.
func (ss *streamSet) toLocked(to ownership.Process) *stream {
	s := ss.outgoing[to.ID]
	switch {
	case s != nil && s.to == to:
		return s
	case s != nil && s.to.Instance > to.Instance:
		return nil
	case s != nil:
		s.abandon()
	}

	// Its numbers are above those of all earlier streams, so the receiver skips to them.
	ss.opened++
	s = &stream{to: to, next: ss.opened << streamNumberShift}
	ss.outgoing[to.ID] = s
	ss.orderLocked()
	return s
}

// abandon drops everything that is queued, and fails the calls that wait for this replica.
func (s *stream) abandon() {
	s.replies.failAll()
	s.queue = nil
	s.bytes = 0
	s.largest = 0
	s.handoff = handoff{}
}

// hasRoom reports whether the last message can take another item: it has not been sent, and is not full.
func (s *stream) hasRoom() bool {
	if len(s.queue) == 0 {
		return false
	}
	last := s.queue[len(s.queue)-1]
	return last.state == unsent && len(last.items) < fullMessageBytes
}

// enqueueLocked appends an item to a stream. One that is larger than the window goes in pieces.
func (ss *streamSet) enqueueLocked(s *stream, it item) {
	if !s.hasRoom() {
		message := &streamMessage{number: s.next, items: make([]byte, 0, smallMessageBytes), queued: ss.now()}
		s.queue = append(s.queue, message)
		s.next++
	}

	last := s.queue[len(s.queue)-1]
	start := len(last.items)
	last.items = appendItem(last.items, it)
	whole := last.items[start:]
	if len(whole) <= windowBytes {
		s.bytes += len(whole)
		return
	}

	// Take the item out again. Without the clone, the first piece would overwrite whole.
	last.items = slices.Clone(last.items[:start])
	s.largest = max(s.largest, len(whole))
	for len(whole) > 0 {
		n := min(len(whole), fullMessageBytes)
		ss.enqueueLocked(s, &pieceItem{Bytes: whole[:n], Last: n == len(whole)})
		whole = whole[n:]
	}
}

// enqueueOwnershipLocked appends an ownership message to a stream. The stream is ordered, so only
// the first message of an epoch needs to carry the configuration.
func (ss *streamSet) enqueueOwnershipLocked(s *stream, m *ownership.Message, attached *payload) {
	it := &ownershipItem{Message: *m, Attached: attached}
	if s.carried[m.Scope] == m.Version {
		it.Config = nil
	} else if m.Config != nil {
		s.carried[m.Scope] = m.Version
	}
	ss.enqueueLocked(s, it)
}

// breakFullLocked breaks the streams that are full.
func (ss *streamSet) breakFullLocked() {
	for _, s := range ss.inTurn {
		if s.bytes > maxQueuedBytes+s.largest {
			ss.breakLocked(s)
		}
	}
}

// lagLocked returns how long the oldest message that is not acknowledged has been queued.
func (ss *streamSet) lagLocked() (lag time.Duration) {
	now := ss.now()
	for _, s := range ss.outgoing {
		if len(s.queue) > 0 {
			lag = max(lag, now-s.queue[0].queued)
		}
	}
	return lag
}

// breakLocked gives up on a peer that cannot keep up. The next epoch starts afresh.
func (ss *streamSet) breakLocked(s *stream) {
	s.abandon()
	for scope := range s.broken {
		if c := ss.parent.authorityLocked().Config(ownership.Scope(scope)); c != nil {
			s.broken[scope] = c.Version
		}
	}

	s.carried = [2]ownership.Version{}
	ss.log.Warn("a replica cannot keep up; it will get new snapshots", "member", ss.parent.authorityLocked().name(s.to.ID))
	ss.parent.postLocked(ownership.StreamBroken{Peer: s.to.ID})
}

// toReplicaLocked returns the stream to a replica, or nil if that is broken in this epoch.
func (ss *streamSet) toReplicaLocked(r *routing, scope ownership.Scope, id ownership.ID) *stream {
	c := r.Config(scope)
	s := ss.toLocked(c.Member(id).Process)
	if s == nil || s.broken[scope] == c.Version {
		return nil
	}
	return s
}
