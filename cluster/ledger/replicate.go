package ledger

import (
	"cmp"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// Message goes from one ledger to another, on the ordered stream that also carries the snapshots.
type Message struct {
	To ownership.Process
	// Version is that of the sender's configuration.
	Version ownership.Version
	Records []Record
	Acks    []Ack
}

// Record is the outcome of one call. It applies whole or not at all.
type Record struct {
	Partition int
	// Position is that of the book with this record.
	Position Position
	Changes  []Entry
	// Book is the whole encoded book if a merge has changed it too, and otherwise empty.
	Book []byte
}

// Ack says that a replica's disk has a partition's records up to Sequence, or with Failed that it has refused them.
type Ack struct {
	Partition      int
	Term, Sequence uint64
	Failed         bool
}

// messageTo returns the queued message to which to add something for a peer.
func (m *Machine) messageTo(to ownership.Process) *Message {
	version := m.authority.Config(ownership.Primary).Version
	for _, message := range m.outbox {
		if message.To == to && message.Version == version {
			return message
		}
	}
	message := &Message{To: to, Version: version}
	m.outbox = append(m.outbox, message)
	return message
}

// TakeMessages returns the messages to send. A snapshot that is due must be sent before the records of
// its partition, and a partition's records before its handoff.
func (m *Machine) TakeMessages() []*Message {
	messages := m.outbox
	m.outbox = nil
	return messages
}

// Follow passes the ownership machine's latest authority.
func (m *Machine) Follow(now limiter.Instant, a *ownership.Authority) {
	config := a.Config(ownership.Primary)
	if m.authority == nil || !config.KeepsVotersOf(m.authority.Config(ownership.Primary)) {
		// Later records will not wait for a removed member. They carry this epoch, so that a merge can tell
		// that the member's copy may lack confirmed records; see [Position.covers].
		for p := range m.removalEpochs {
			if !m.keepsCopies(a, p) {
				m.removalEpochs[p] = config.Epoch
			}
		}
	}
	m.authority = a
	m.chain = chainID(config.Chain)
	for _, p := range m.waitingPartitions() {
		m.failWhere(now, p, errDeposed, func(c *Pending) bool { return !a.Continues(c.write, c.write.From) })
		m.followReplicas(now, p)
	}
}

// keepsCopies reports whether it is certain that all members with a copy of a partition are still voters
// under the next authority. Only the owner knows who they are.
func (m *Machine) keepsCopies(next *ownership.Authority, p int) bool {
	if m.authority == nil {
		return false
	}
	write, replicas, owns := m.authority.Header(ownership.Primary, p, ownership.Durable)
	if !owns || !next.Continues(write, write.From) {
		return false
	}
	config := m.authority.Config(ownership.Primary)
	removed := func(id ownership.ID) bool {
		return !next.Continues(write, config.Member(id).Process) || next.Config(ownership.Primary).IsGuest(id)
	}
	return !slices.ContainsFunc(replicas, removed)
}

// followReplicas makes a partition's waiting calls wait for its current replicas.
func (m *Machine) followReplicas(now limiter.Instant, p int) {
	d, err := m.begin(now, p)
	if err != nil {
		m.followHandoff(p)
		return
	}
	changed := false
	for _, c := range m.waiting[p] {
		isOutdated := c.write != d.write || !slices.Equal(c.replicas, d.replicas)
		if isOutdated && c.write.Term == d.write.Term {
			c.write = d.write
			c.replicas = d.replicas
			changed = true
		}
	}
	if changed {
		// A replica that is new, or has missed records, gets them with a snapshot. Ask it to confirm that.
		d.publish()
		m.finishStored(p)
	}
}

// followHandoff makes the calls of a partition that was handed off wait for its last replicas. The same
// step may have dropped another replica, which will confirm nothing more.
func (m *Machine) followHandoff(p int) {
	for _, c := range m.waiting[p] {
		replicas, handedOff := m.authority.HandedOff(c.write)
		// A replica that was added while this node had no ownership lease has not been asked to confirm the call.
		notAsked := func(id ownership.ID) bool { return !slices.Contains(c.replicas, id) }
		if handedOff && !slices.ContainsFunc(replicas, notAsked) {
			c.replicas = replicas
		}
	}
	m.finishStored(p)
}

// Receive takes in a message of a peer.
func (m *Machine) Receive(now limiter.Instant, from ownership.Process, message *Message) {
	if m.authority == nil {
		return
	}
	m.history.now = now.Wall
	for i := range message.Records {
		r := &message.Records[i]
		write := ownership.Write{From: from, Version: message.Version, Partition: r.Partition, Term: r.Position.Term, Class: ownership.Durable}
		follows, reply := m.authority.Replicate(write, false)
		if reply != ownership.Confirm {
			continue
		}

		// A node that may confirm without following has a later term from a handoff, which included the record.
		hasRecord := true
		if follows {
			hasRecord = m.applyRecord(r)
		}
		if hasRecord {
			m.disk.next.confirm(ackKey{from, r.Partition, r.Position.Term}, r.Position.Sequence)
		}
	}
	for _, ack := range message.Acks {
		m.receiveAck(now, from, ack)
	}
}

// applyRecord applies a record at a replica, and reports whether the book has it now.
func (m *Machine) applyRecord(r *Record) bool {
	h := m.holding(r.Partition)
	bringsMerge := len(r.Book) > 0 && !h.version.head.reaches(r.Position)
	if bringsMerge {
		if book, ok := ReadBook(r.Book); ok {
			m.replace(&h.storedBook, book)
		}
	}
	head := h.version.head
	switch {
	case !head.sameBranch(r.Position):
		return false // the owner's snapshot has yet to arrive
	case r.Position.Sequence <= head.Sequence:
		return true // a snapshot had it
	case r.Position.Sequence > head.Sequence+1 || len(r.Changes) == 0:
		return false // records were lost in a restart or with the stream, so a snapshot will follow
	}
	for _, e := range r.Changes {
		m.set(&h.storedBook, e.Key, e.Value)
		if m.options.Replicas != nil && isCounter(e.Key) {
			m.options.Replicas.Remove(e.Key) // a count from before the limit was durable must not come back
		}
	}
	h.version.head = r.Position
	m.saveVersion(&h.storedBook)
	return true
}

// sendAcks tells the owners the outcome of a write. It sorts them, so that a simulation can be replayed.
func (m *Machine) sendAcks(acks map[ackKey]uint64, failed bool) {
	keys := slices.AppendSeq(make([]ackKey, 0, len(acks)), maps.Keys(acks))
	slices.SortFunc(keys, func(a, b ackKey) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.term, b.term))
	})
	for _, key := range keys {
		message := m.messageTo(key.owner)
		message.Acks = append(message.Acks, Ack{key.partition, key.term, acks[key], failed})
	}
}

func (m *Machine) receiveAck(now limiter.Instant, from ownership.Process, ack Ack) {
	// An ack can be late. One of an earlier term says nothing of the records that have its numbers now.
	unconfirmed := func(c *Pending) bool {
		return c.write.Term == ack.Term && m.authority.Continues(c.write, from) && !slices.Contains(c.confirmed, from.ID)
	}
	if ack.Failed {
		m.failWhere(now, ack.Partition, errStandbyDisk, unconfirmed)
		return
	}
	for _, c := range m.waiting[ack.Partition] {
		if c.sequence <= ack.Sequence && unconfirmed(c) {
			c.confirmed = append(c.confirmed, from.ID)
		}
	}
	m.finishStored(ack.Partition)
}
