package ledger

import (
	"iter"
	"sync"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/limiter"
)

// Options configures a Machine.
type Options struct {
	// Table holds the counters of the partitions that the node owns. Required.
	Table *limiter.Table
	// Replicas holds the other counters of the partitions that it replicates. It may be nil.
	Replicas *limiter.Table
	// Partitions is the number of partitions, which in a cluster must be that of Table.
	Partitions int
	// Alone is set if the node owns every partition without a cluster.
	Alone bool
	// Nonce is a random number that no other process has.
	Nonce uint64
	// MaxCalls bounds the IDs, receipts and tickets of the partitions that the node owns.
	MaxCalls int
	// Retention may be zero.
	Retention Retention
	// Uptime is the running time of the disk before this start. It may be zero.
	Uptime uptime.Log
}

// Machine is the ledger of one node. Each method is one step: it takes an event and the time, and
// queues what is to be done. The caller collects that with [Machine.TakeBatch], [Machine.TakeMessages]
// and [Machine.TakeFinished]. A Machine is not safe for concurrent use.
//
// These invariants hold between steps:
//
//   - The disk has each book as it was at the end of an earlier step.
//   - A replica's book is one that its owner had at the end of a step.
//   - A call succeeds only when the owner's disk and every replica's have the records that it saw or made.
type Machine struct {
	options Options
	// authority is the latest that Follow was given, and chain identifies its cluster.
	authority *ownership.Authority
	chain     uint64
	// removalEpochs has, by partition, the latest epoch that may have removed a voter with a copy. Records carry
	// it instead of the current one, so that a replica covers them even if it has not heard of the epochs since.
	removalEpochs []uint64
	// hasSeenKeys is set once an entry has had the text of a key.
	hasSeenKeys bool

	// holdings is by partition. An element is nil until it is needed.
	holdings []*holding
	// counters and calls count the entries of all books.
	counters, calls int
	// nextToEvict is the partition at which the next search for old calls begins.
	nextToEvict  int
	reservedRoom reservedRoom
	sweeper      sweeper
	history      history
	events       eventQueue
	// intents has the tickets that have an intent, each with the time at which it is due.
	intents map[Key]int64
	// adjustments counts the IDs of adjustments in all books.
	adjustments int
	// generations is by Scope.Policy.
	generations map[uint64]*generation
	policies    Policies

	// waiting has the calls whose records are not stored everywhere yet, by partition and in order.
	waiting  map[int][]*Pending
	finished []*Pending
	disk     disk
	outbox   []*Message

	// draft is reused for each record.
	draft draft
	// callMemory is safe for concurrent use, unlike the other fields. It is a pointer because the runtime
	// keeps a used pool, and any struct around it, alive for two collections.
	callMemory *sync.Pool
}

// New returns a Machine without entries.
func New(o Options) *Machine {
	return &Machine{
		options:       o,
		removalEpochs: make([]uint64, o.Partitions),
		holdings:      make([]*holding, o.Partitions),
		reservedRoom:  make(reservedRoom),
		intents:       make(map[Key]int64),
		policies:      noPolicies,
		waiting:       make(map[int][]*Pending),
		callMemory:    &sync.Pool{New: func() any { return new(callMemory) }},
	}
}

// Load adds an entry from the disk, or removes one. It is called before any other step.
func (m *Machine) Load(e Entry) {
	if e.kind().isPeriod() {
		m.history.load(e)
		return
	}
	h := m.holdingOf(e.Key)
	b := &h.storedBook
	if e.kind().isAside() {
		e.Key = withoutAside(e.Key)
		b = h.asideBook()
	}
	switch e.kind() {
	case kindHead:
		b.version.head, b.version.damaged = headOf(e.Value)
		b.savedHead = e.Value
	case kindAncestors:
		b.version.ancestors = ancestorsOf(e.Value)
		b.savedAncestors = b.version.ancestors
	default:
		m.setInMemory(b, e.Key, e.memoryForm().Value)
	}
}

// Loaded follows the last Load. damaged says that the disk has lost entries. Loaded returns the
// partitions of which the node has records.
func (m *Machine) Loaded(now limiter.Instant, damaged bool) (partitions []int) {
	m.loadHistory(now)
	for p, h := range m.holdings {
		if h == nil {
			continue
		}
		for b := range h.books {
			m.completeVersion(now, b, damaged)
			if damaged {
				m.noteDamage(now, b)
			}
		}
		if m.Has(p) {
			partitions = append(partitions, p)
		}
		if m.options.Alone {
			// No ownership machine will open the partition, so the node takes it over now.
			m.mergeAside(now, h)
			m.choosePeriods(now, h)
			m.pinAll(now, h)
		}
	}
	return partitions
}

// completeVersion gives a version to a book that was loaded with entries, but without one that explains them.
func (m *Machine) completeVersion(now limiter.Instant, b *storedBook, damaged bool) {
	if b.entries.len() == 0 {
		return
	}
	listsNoRecord := !b.version.hasRecords()
	lacksHead := b.version.head == Position{}
	switch {
	case damaged && (listsNoRecord || lacksHead):
		b.version.head = lostHead
	case listsNoRecord:
		b.version = m.unorderedVersion() // an earlier release has written the entries
		m.noteImport(b, now.Wall)
	}
}

// noteDamage records that a book may have lost any entry. A missing receipt then does not count as settled,
// nor a missing ticket as a call that never arrived.
func (m *Machine) noteDamage(now limiter.Instant, b *storedBook) {
	b.version.damaged = true
	m.set(b, m.receiptsSinceKey(b.partition), Value{})
	m.set(b, m.lostTicketsKey(b.partition), droppedValue(now.Wall, now.Wall+ticketLife))
	m.saveVersion(b)
}

// unorderedVersion returns a version that no other includes.
func (m *Machine) unorderedVersion() version {
	return version{head: Position{Chain: noChain, Opened: m.nextNonce(), Sequence: 1}}
}

// nextNonce returns a number that no other branch has as its Opened. It is never 0.
func (m *Machine) nextNonce() uint64 {
	m.options.Nonce++
	return hashOf(m.options.Nonce) | 1
}

// Counters returns the number of counters in all books.
func (m *Machine) Counters() int { return m.counters }

// Len returns the number of counters, IDs, receipts and tickets in all books.
func (m *Machine) Len() int { return m.counters + m.calls }

// Has reports whether the node has entries of a partition.
func (m *Machine) Has(p int) bool {
	h := m.holdings[p]
	if h == nil {
		return false
	}
	return h.entries.len() > 0 || m.HasAside(p)
}

// Entries yields the entries of the node's book of a partition, including expired ones.
func (m *Machine) Entries(p int) iter.Seq2[Key, Value] {
	entries := new(entryMap)
	if h := m.holdings[p]; h != nil {
		entries = &h.entries
	}
	return entries.all
}
