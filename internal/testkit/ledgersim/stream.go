package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// stream is the ordered connection from one process to another.
type stream struct {
	from, to *node
	// deferred are the messages that wait for a batch. Their books are read only then.
	deferred []*ownership.Message
	// underway has the receiver's part of what was sent, oldest first. None arrives before heldUntil.
	underway  []func()
	heldUntil time.Duration
	// broken is the sender's version when the stream last broke.
	broken ownership.Version
}

// streamTo returns the stream to a process, or nil if that has ended.
func (n *node) streamTo(process ownership.Process) *stream {
	to := n.w.process(process.ID)
	if to == nil || to.self != process {
		return nil
	}
	if n.streams[to] == nil {
		n.streams[to] = &stream{from: n, to: to}
	}
	return n.streams[to]
}

func (s *stream) send(version ownership.Version, receive func()) {
	if version == s.broken {
		return
	}
	s.underway = append(s.underway, receive)
	s.to.within(s.to.w.latency, s.deliver)
}

func (s *stream) deliver() {
	switch {
	case len(s.underway) == 0:
	case s.from.side != s.to.side || s.to.w.now < s.heldUntil:
		s.to.within(300*time.Millisecond, s.deliver)
	case !s.from.alive() && s.to.w.oneIn(2):
		s.underway = nil // the rest had not left the process
	default:
		receive := s.underway[0]
		s.underway = s.underway[1:]
		receive()
	}
}

func (n *node) dispatch(m *ownership.Message) {
	if !m.Ordered() {
		if to := n.w.process(m.To.ID); to != nil && to.side == n.side {
			to.within(n.w.latency, func() { to.step(m, nil) })
		}
		return
	}
	s := n.streamTo(m.To)
	if s == nil {
		return
	}
	if drop, ok := m.Body.(ownership.Drop); ok && m.Scope == ownership.Primary {
		s.to.holdings[drop.Partition].dismissed = true
	}
	switch m.Body.(type) {
	case ownership.Snapshot, ownership.Drop, ownership.Fetch, ownership.Merge, ownership.Discard:
		s.sendLater(m)
	case ownership.Ack:
		n.unsaved.acks = append(n.unsaved.acks, m)
		n.saveSoon()
	case ownership.Transfer:
		n.w.count("handoff")
		n.sendRecords()
		s.send(m.Version, func() { s.to.step(m, nil) })
	default:
		s.send(m.Version, func() { s.to.step(m, nil) })
	}
}

func (s *stream) sendLater(m *ownership.Message) {
	s.deferred = append(s.deferred, m)
	s.from.within(s.from.w.pacing, func() {
		if len(s.deferred) > 0 {
			s.sendDeferred(s.deferred[0])
			s.deferred = s.deferred[1:]
		}
	})
}

// sendDeferred sends a message with its book, unless its epoch is over.
func (s *stream) sendDeferred(m *ownership.Message) {
	n := s.from
	if c := n.authority.Config(m.Scope); c == nil || c.Version != m.Version {
		return
	}
	book := n.attachment(m)
	if book != nil {
		var ok bool
		book, ok = ledger.ReadBook(book.Append(nil))
		if !ok {
			n.w.failf("a book of %s cannot be read", n.Name)
		}
	}
	s.send(m.Version, func() { s.to.step(m, book) })
}

func (n *node) attachment(m *ownership.Message) *ledger.Book {
	if m.Scope != ownership.Primary {
		return nil
	}
	switch body := m.Body.(type) {
	case ownership.Snapshot:
		n.catchUp(body.Partition)
		return n.ledger.Snapshot(n.holdings[body.Partition].copy)
	case ownership.Merge:
		n.catchUp(body.Partition)
		return n.ledger.Stray(n.now(), body.Partition)
	}
	return nil
}

// expedite sends a partition's deferred book or Ack at once, because a call waits for it.
func (s *stream) expedite(p int) {
	s.deferred = slices.DeleteFunc(s.deferred, func(m *ownership.Message) (due bool) {
		switch body := m.Body.(type) {
		case ownership.Snapshot:
			due = body.Partition == p
		case ownership.Merge:
			due = body.Partition == p
		case ownership.Ack:
			due = body.Partition == p
		}
		if due {
			s.sendDeferred(m)
		}
		return due
	})
}

func (n *node) sendRecords() {
	for _, m := range n.ledger.TakeMessages() {
		s := n.streamTo(m.To)
		if s == nil {
			continue
		}
		for _, r := range m.Records {
			s.expedite(r.Partition)
		}
		encoded := m.Append(nil)
		s.send(m.Version, func() { s.to.receiveRecords(n, m.Version, encoded) })
	}
}

func (n *node) receiveRecords(from *node, version ownership.Version, encoded []byte) {
	m := &ledger.Message{Version: version}
	reader := &codec.Reader{Rest: encoded}
	m.Read(reader, partitions)
	if !reader.Done() {
		n.w.failf("the records of %s cannot be read", from.Name)
	}
	for _, r := range m.Records {
		if n.w.tracer != nil {
			at := r.Position
			n.w.tracef("%s p%d gets record %d/%d/%d of %s: %d changes", n.Name, r.Partition, at.Opened, at.Term, at.Sequence, from.Name, len(r.Changes))
		}
		n.catchUp(r.Partition)
		if s := n.streams[from]; s != nil && n.authority.Role(ownership.Primary, r.Partition) == ownership.None {
			s.expedite(r.Partition)
		}
	}
	n.ledger.Receive(n.now(), from.self, m)
}
