package replication

import (
	"iter"
	"slices"

	"github.com/murmurate/murmurate/cluster/clock"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
)

// A transport message is a header and any number of items. An item is its kind and a record. Readers
// skip kinds that they do not know, and unknown fields at the end of a record. A new feature that a peer
// must understand gets a capability bit, and is used only on links where both ends have that bit.

// capabilities are the bits of this node. The only one says that it sets Delivered in its headers and
// answers. Bits 0 to 4 are retired, and the next free bit is 6.
const capabilities uint64 = 1 << 5

// usualHeaderBytes is enough for most headers and answers.
const usualHeaderBytes = 64

// header begins a transport message.
type header struct {
	From ownership.Process
	// A transport message of a stream has a receiver and a number. Oldest is the first number
	// that the sender still waits for.
	To             ownership.Process
	Number, Oldest uint64
	// Evict is an eviction request from a node that runs no ownership machine, such as a client.
	Evict *ownership.Evict
	// Delivered acknowledges the stream in the other direction, from To: all of its messages before
	// this number have been delivered.
	Delivered uint64
	// Time is set in a client's question.
	Time *clock.Stamp
	// Yielded is set in the question of a client that can be invited; see answer.Invites.
	Yielded bool
}

func (h *header) code(c *coder) {
	c.record(func(c *coder) {
		codeProcess(c, &h.From)
		codeProcess(c, &h.To)
		number(c, &h.Number)
		number(c, &h.Oldest)
		optional(c, &h.Evict, func(c *coder, e *ownership.Evict) {
			c.text(&e.Name)
			c.flag(&e.Force)
		})
		c.retired()
		number(c, &h.Delivered)
		optional(c, &h.Time, codeStamp)
		if h.Yielded || (c.reading && c.more()) { // the far more frequent headers of owners omit it
			c.flag(&h.Yielded)
		}
	})
}

// withItems returns the transport message that has this header and the encoded items.
func (h *header) withItems(items []byte) []byte {
	message := encode(make([]byte, 0, usualHeaderBytes+len(items)), h.code)
	return append(message, items...)
}

// answer is the reply to a transport message. Process is zero while the node takes no part.
type answer struct {
	Process      ownership.Process
	Capabilities uint64
	InCluster    bool
	Accepted     bool
	// Refusal answers header.Evict: an index of evictionErrors.
	Refusal int
	Time    clock.Stamp
	// Owners tells a client the sorted members of the configuration's ring. It is empty if they are not known.
	Owners []string
	// Cluster is the clusterID of those owners.
	Cluster uint64
	// Delivered is like header.Delivered. It is set in the answer to a message of a stream.
	Delivered uint64
	// Vacant tells a client that members without a disk may own keys; see ownership.Machine.Vacant.
	Vacant bool
	// Invites asks a client that has yielded to become a member again, because this node wants a mirror.
	Invites bool
	// WaitedOut says that this node had yielded, and owns keys again because its wait for the owners is over.
	WaitedOut bool
}

func (a *answer) code(c *coder) {
	codeProcess(c, &a.Process)
	number(c, &a.Capabilities)
	c.flag(&a.InCluster)
	c.flag(&a.Accepted)
	upTo(c, &a.Refusal, len(evictionErrors)-1)
	codeStamp(c, &a.Time)
	c.retired()
	list(c, &a.Owners, (*coder).text)
	number(c, &a.Cluster)
	number(c, &a.Delivered)
	c.flag(&a.Vacant)
	if c.more() {
		c.flag(&a.Invites)
		c.flag(&a.WaitedOut)
	}
}

// item is one element of a transport message.
type item interface {
	kind() itemKind
	code(*coder)
}

// itemKind identifies the type of an item. The values are sent between nodes, so add new ones at the end.
type itemKind uint8

const (
	kindOwnership itemKind = 1 + iota
	kindChanges
	kindRequest
	kindConfirm
	kindPiece
	kindRecords
	kindMissed
)

// appendItem appends the encoding of an item to b.
func appendItem(b []byte, it item) []byte {
	b = append(b, byte(it.kind()))
	return encode(b, func(c *coder) { c.record(it.code) })
}

// decodeItems yields the items that this version knows, or false for a malformed one.
// Their counters alias b.
func decodeItems(b []byte) iter.Seq2[item, bool] {
	return func(yield func(item, bool) bool) {
		c := &coder{reading: true, in: codec.Reader{Rest: b}}
		for !c.in.Bad && len(c.in.Rest) > 0 {
			var it item
			switch itemKind(c.in.Uint8()) {
			case kindOwnership:
				it = new(ownershipItem)
			case kindChanges:
				it = new(changesItem)
			case kindRequest:
				it = new(requestItem)
			case kindConfirm:
				it = new(confirmItem)
			case kindRecords:
				it = new(recordsItem)
			case kindMissed:
				it = new(missedItem)
			case kindPiece:
				it = new(pieceItem)
			}
			code := func(*coder) {}
			if it != nil {
				code = it.code
			}
			c.record(code)
			ok := !c.in.Bad
			if it == nil && ok {
				continue // an item of a later release
			}
			if !yield(it, ok) {
				return
			}
		}
	}
}

// ownershipItem is an ownership message, with the counters that it carries. Its sender is not encoded,
// because the header of the transport message names it.
type ownershipItem struct {
	ownership.Message
	Attached *payload
}

func (*ownershipItem) kind() itemKind { return kindOwnership }

func (m *ownershipItem) code(c *coder) {
	codeMessage(c, &m.Message)
	optional(c, &m.Attached, func(c *coder, p *payload) {
		codePartition(c, &p.Partition)
		codeCounters(c, &p.State)
		c.retired()
		c.retired()
		codeValues(c, &p.State)
		c.bytes(&p.Book)
		number(c, &p.LoweredIn)
		c.bytes(&p.ChangedApart)
		number(c, &p.LastChange)
		codeHole(c, &p.Hole)
		if c.reading && len(p.Book) > 0 {
			var ok bool
			p.book, ok = ledger.ReadBook(p.Book)
			c.require(ok)
		}
	})
	partition, carries := carriesCounters(m.Body)
	if m.Attached != nil {
		c.require(carries && m.Attached.Partition == partition)
		return
	}

	// Only a Transfer may omit its counters, because its receiver is a replica already.
	_, isTransfer := m.Body.(ownership.Transfer)
	c.require(isTransfer || !carries)
}

// codeCounters codes a table's state without its Redis values. They have a field of their own,
// which codeValues codes.
func codeCounters(c *coder, state *[]byte) {
	_, counters := keyspace.CutSection(*state)
	c.bytes(&counters)
	if c.reading {
		*state = counters
	}
}

func codeValues(c *coder, state *[]byte) {
	values, _ := keyspace.CutSection(*state)
	c.bytes(&values)
	if c.reading && len(values) > 0 {
		*state = slices.Concat(values, *state)
	}
}

// carriesCounters returns the partition whose counters a message can carry.
func carriesCounters(body ownership.Body) (partition int, carries bool) {
	switch b := body.(type) {
	case ownership.Snapshot:
		return b.Partition, true
	case ownership.Transfer:
		return b.Partition, true
	case ownership.Merge:
		return b.Partition, true
	}
	return 0, false
}

// payload is the counters of one partition.
type payload struct {
	Partition int
	// State is from a limiter.Table.
	State []byte
	// Book has the durable entries, and book the same decoded, at the receiver.
	Book []byte
	book *ledger.Book
	// LoweredIn is the sender's entry of holdings.loweredIn.
	LoweredIn uint64
	// ChangedApart is the state in the sender's changedApart table, if the scope is apart.
	ChangedApart []byte
	// LastChange is the number of the last change that was sent before State.
	LastChange uint64
	// Hole is nil if the counters lack nothing that a checkpoint could have.
	Hole *hole
}

// recordsItem is a message of the ledger.
type recordsItem ledger.Message

func (*recordsItem) kind() itemKind { return kindRecords }

func (r *recordsItem) code(c *coder) {
	codeVersion(c, &r.Version)
	m := (*ledger.Message)(r)
	if c.reading {
		m.Read(&c.in, ring.Partitions)
	} else {
		c.out = m.Append(c.out)
	}
}

// changesItem brings replicas up to date.
type changesItem struct {
	Scope   ownership.Scope
	Version ownership.Version
	Changes []change
	// Full is set if the states are full copies, which answer a missedItem.
	Full bool
}

// change is what one limiter.Table.Flush has reported for one partition.
type change struct {
	Partition int
	Term      uint64
	// Number counts the changes of the partition, from 1.
	Number uint64
	State  []byte
}

func (*changesItem) kind() itemKind { return kindChanges }

func (w *changesItem) code(c *coder) {
	if !c.reading {
		c.out = slices.Grow(c.out, w.usualSize())
	}
	upTo(c, &w.Scope, ownership.Provisional)
	codeVersion(c, &w.Version)
	list(c, &w.Changes, func(c *coder, ch *change) {
		codePartition(c, &ch.Partition)
		number(c, &ch.Term)
		codeCounters(c, &ch.State)
	})
	for i := range w.Changes {
		codeValues(c, &w.Changes[i].State)
	}
	c.flag(&w.Full)
	for i := range w.Changes {
		number(c, &w.Changes[i].Number)
	}
}

// usualSize estimates the bytes that code writes.
func (w *changesItem) usualSize() int {
	const (
		perItem   = 32
		perChange = 11
	)
	size := perItem
	for i := range w.Changes {
		size += perChange + len(w.Changes[i].State)
	}
	return size
}

// missedItem asks an owner for a full copy of a partition.
type missedItem struct {
	Scope     ownership.Scope
	Partition int
}

func (*missedItem) kind() itemKind { return kindMissed }

func (m *missedItem) code(c *coder) {
	upTo(c, &m.Scope, ownership.Provisional)
	codePartition(c, &m.Partition)
}

// requestItem asks a replica to confirm that it has all earlier items of the stream.
type requestItem struct {
	Number uint64
	ownership.Write
	// Lowered says that a counter of the partition may have been lowered in this term.
	Lowered bool
	// Hole is the partition's hole, if that has changed since the last request. Otherwise it is nil.
	Hole *hole
}

func (*requestItem) kind() itemKind { return kindRequest }

func (r *requestItem) code(c *coder) {
	number(c, &r.Number)
	upTo(c, &r.Scope, ownership.Provisional)
	codeVersion(c, &r.Version)
	codePartition(c, &r.Partition)
	number(c, &r.Term)
	upTo(c, &r.Class, ownership.Escrowed)
	c.retired()
	c.retired()
	c.flag(&r.Lowered)
	codeHole(c, &r.Hole)
}

// confirmItem answers a requestItem.
type confirmItem struct {
	Number uint64
	Reply  ownership.Reply
}

func (*confirmItem) kind() itemKind { return kindConfirm }

func (r *confirmItem) code(c *coder) {
	number(c, &r.Number)
	upTo(c, &r.Reply, ownership.Confirm)
}

// pieceItem is a part of an item that is too large for one transport message.
type pieceItem struct {
	Bytes []byte
	Last  bool
}

func (*pieceItem) kind() itemKind { return kindPiece }

func (p *pieceItem) code(c *coder) {
	c.bytes(&p.Bytes)
	c.flag(&p.Last)
}
