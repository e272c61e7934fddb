package driver

import (
	"runtime"
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

const (
	// fullMessageBytes is where a transport message of a stream is closed, unless that would split a group of marks.
	fullMessageBytes = 32 << 10
	// smallMessageBytes is enough for a few confirmed calls. A transport message starts with that much room.
	smallMessageBytes = 512
	// window bounds the transport messages that are sent and not acknowledged, and windowBytes their
	// size. A heartbeat or a handoff can wait behind that much.
	window      = 32
	windowBytes = 256 << 10
	// maxQueuedBytes is how much may wait for one peer, apart from the largest item, before
	// its stream counts as broken.
	maxQueuedBytes = 64 << 20
)

// stream delivers items to one process, once and in order. Its transport messages are numbered and
// pipelined, and are sent again until they are acknowledged, over any connection.
type stream struct {
	to ownership.Process
	// queue holds the transport messages that are not acknowledged, oldest first. Only the last
	// can still grow.
	queue []*streamMessage
	bytes int
	// largest is the size of the largest item that was cut since the queue was last empty.
	largest int
	next    uint64 // the number of the next transport message
	// paused is set after a failure, until the next heartbeat.
	paused bool

	handoff
	// waiting are the calls that wait for this replica, by request number.
	waiting map[uint64]*confirmation
	// By scope: the latest configuration that the stream has carried, and the one in
	// which it broke.
	carried, broken [2]ownership.Version
}

type streamMessage struct {
	number uint64
	items  []byte
	state  deliveryState
	sealed bool           // whether it has left once, so that nothing can be added
	queued ownership.Time // when its first item was added
}

type deliveryState uint8

const (
	unsent deliveryState = iota
	inFlight
	failed
	acknowledged
)

// streamTo returns the stream to a process, or nil if a later one has its ID.
func (d *Driver) streamTo(to ownership.Process) *stream {
	s := d.streams[to.ID]
	switch {
	case s != nil && s.to == to:
		return s
	case s != nil && s.to.Instance > to.Instance:
		return nil
	case s != nil:
		s.abandon()
	}
	// Its numbers are above those of all earlier streams, so the receiver skips to them.
	d.opened++
	s = &stream{to: to, next: d.opened << 32, waiting: make(map[uint64]*confirmation)}
	d.streams[to.ID] = s
	return s
}

// can reports whether a stream's receiver is known to have a capability.
func (d *Driver) can(s *stream, capability uint64) bool {
	l := d.byID[s.to.ID]
	return l != nil && l.process == s.to && l.capabilities&capability != 0
}

// abandon drops everything that is queued.
func (s *stream) abandon() {
	for _, c := range s.waiting {
		c.answer(false)
	}
	clear(s.waiting)
	s.queue = nil
	s.bytes = 0
	s.largest = 0
	s.handoff = handoff{}
}

// enqueue appends an item to a stream. One that is larger than the window goes in pieces.
func (d *Driver) enqueue(s *stream, it item) {
	full := fullMessageBytes
	if request, is := it.(*requestItem); is && request.joined {
		full = windowBytes
	}
	if n := len(s.queue); n == 0 || s.queue[n-1].sealed || len(s.queue[n-1].items) >= full {
		s.queue = append(s.queue, &streamMessage{number: s.next, items: make([]byte, 0, smallMessageBytes), queued: d.now()})
		s.next++
	}
	last := s.queue[len(s.queue)-1]
	start := len(last.items)
	last.items = appendItem(last.items, it)
	whole := last.items[start:]
	if len(whole) <= windowBytes || !d.can(s, canJoinPieces) {
		s.bytes += len(whole)
		return
	}
	last.items = slices.Clone(last.items[:start])
	s.largest = max(s.largest, len(whole))
	for len(whole) > 0 {
		n := min(len(whole), fullMessageBytes)
		d.enqueue(s, &pieceItem{Bytes: whole[:n], Last: n == len(whole)})
		whole = whole[n:]
	}
}

// dispatchOrdered queues a message of the machine on its stream.
func (d *Driver) dispatchOrdered(m *ownership.Message) {
	s := d.streamTo(m.To)
	if s == nil || s.broken[m.Scope] == m.Version {
		return
	}
	switch m.Body.(type) {
	case ownership.Snapshot, ownership.Drop, ownership.Fetch, ownership.Merge, ownership.Discard:
		s.deferred = append(s.deferred, m)
	case ownership.Ack:
		d.acknowledge(m)
	case ownership.Transfer:
		d.enqueueTransfer(s, m)
	default:
		d.enqueueOwnership(s, m, nil)
	}
}

func (d *Driver) enqueueOwnership(s *stream, m *ownership.Message, attached *payload) {
	it := &ownershipItem{Message: *m, Attached: attached}
	if s.carried[m.Scope] == m.Version {
		it.Config = nil
	} else if m.Config != nil {
		s.carried[m.Scope] = m.Version
	}
	d.enqueue(s, it)
}

// breakIfFull gives up on a peer that cannot keep up. The next epoch starts afresh.
func (d *Driver) breakIfFull(s *stream) {
	if s.bytes <= maxQueuedBytes+s.largest {
		return
	}
	s.abandon()
	for scope := range s.broken {
		if c := d.authority().Config(ownership.Scope(scope)); c != nil {
			s.broken[scope] = c.Version
		}
	}
	s.carried = [2]ownership.Version{}
	d.log.Warn("a replica cannot keep up; it will get new snapshots", "member", d.authority().name(s.to.ID))
	d.post(ownership.StreamBroken{Peer: s.to.ID})
}

// pump sends as much of a stream as its window allows.
func (d *Driver) pump(s *stream, l *link) {
	if s.paused {
		return
	}
	d.enqueueBatch(s, l)
	size := 0
	for _, p := range s.queue[:min(len(s.queue), window)] {
		if size >= windowBytes {
			break
		}
		size += len(p.items)
		if p.state == inFlight || p.state == acknowledged {
			continue
		}
		p.state = inFlight
		d.transmit(l, header{To: s.to, Number: p.number, Oldest: s.queue[0].number}, func() []byte { return d.seal(p) }, answerTimeout, func(accepted bool) {
			s.settle(p, accepted)
		})
	}
}

// seal returns the items of a transport message that is about to leave. The calls that are ready to run may
// add theirs first, so under load many share a transport message, and without load none waits.
func (d *Driver) seal(p *streamMessage) []byte {
	runtime.Gosched()
	d.mu.Lock()
	defer d.mu.Unlock()
	p.sealed = true
	return p.items
}

func (s *stream) settle(p *streamMessage, accepted bool) {
	if !accepted {
		p.state = failed
		s.paused = true
		return
	}
	p.state = acknowledged
	for len(s.queue) > 0 && s.queue[0].state == acknowledged {
		s.bytes -= len(s.queue[0].items)
		s.queue[0], s.queue = nil, s.queue[1:]
	}
	if len(s.queue) == 0 {
		s.largest = 0
	}
}

// inbox is the receiving end of a stream.
type inbox struct {
	from  ownership.Process
	next  uint64
	early map[uint64][]byte // transport messages that have overtaken an earlier one
	// pieces is what has come of a large item.
	pieces []byte
}

// accept takes in a transport message, and calls deliver with the items of each one whose turn has come.
func (in *inbox) accept(h *header, items []byte, deliver func([]byte)) bool {
	if h.Oldest > in.next { // the sender has abandoned what came before
		in.next = h.Oldest
		in.pieces = nil
		clear(in.early)
	}
	switch {
	case h.Number < in.next:
	case h.Number >= in.next+window:
		return false
	case h.Number > in.next:
		in.early[h.Number] = slices.Clone(items)
	default:
		for due := true; due; items, due = in.early[in.next] {
			delete(in.early, in.next)
			in.next++
			deliver(items)
		}
	}
	return true
}

// join takes in a piece. With the last one it returns the item, as decodeItems would.
func (in *inbox) join(piece *pieceItem) (it item, ok bool) {
	in.pieces = append(in.pieces, piece.Bytes...)
	if !piece.Last {
		return nil, true
	}
	whole := in.pieces
	in.pieces = nil
	for it, ok := range decodeItems(whole) {
		return it, ok
	}
	return nil, true
}
