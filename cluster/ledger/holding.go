package ledger

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// holding is what a node has of one partition. Its book is the node's copy or its stray, as package
// ownership calls them: a copy gets the owner's records, and a stray is a former copy that waits to be
// merged or discarded.
//
// A node needs two books only if it becomes a replica while its stray has records that the owner lacks.
// The stray is then set aside until the owner has merged it. Calls and records never change that book.
type holding struct {
	storedBook
	aside *storedBook // usually nil
	// installed is set if the book is from an owner's snapshot, and so is no part of the stray.
	installed bool
	// merged is set if a merge has changed the book, and no record has told the replicas yet.
	merged bool
	// unseen is a position of the book that no other node has been sent, or zero.
	unseen Position
	// undoneIDs counts the checks with an ID that were rolled back, and storedUndoneIDs those whose
	// rollback is known to be on all disks.
	undoneIDs, storedUndoneIDs uint64
	// reopened has the counters with other periods that were open at the start, each with its past ones.
	// It is nil once this node has chosen among them as their owner (wrongclock.go).
	reopened map[Key][]Period
}

func (m *Machine) holding(p int) *holding {
	if m.holdings[p] == nil {
		m.holdings[p] = &holding{storedBook: storedBook{partition: p}}
	}
	return m.holdings[p]
}

func (m *Machine) holdingOf(key Key) *holding { return m.holding(m.partitionOf(key.Subject)) }

func (h *holding) asideBook() *storedBook {
	if h.aside == nil {
		h.aside = &storedBook{partition: h.partition, isAside: true}
	}
	return h.aside
}

// books yields the book, and the one that is set aside if there is one.
func (h *holding) books(yield func(*storedBook) bool) {
	if yield(&h.storedBook) && h.aside != nil {
		yield(h.aside)
	}
}

// stray returns what the node has that the partition's owner may lack.
func (m *Machine) stray(h *holding, now int64) *Book {
	aside := new(Book)
	if h.aside != nil {
		aside = &h.aside.Book
	}
	if h.installed {
		return aside
	}
	return combine(&h.Book, aside, now, m.policies)
}

// Apply carries out an operation of the ownership machine in the primary scope, after the table has.
// attached is the book that came with its message, or nil. hasStray says whether the node has a stray
// of the partition. The partition's new header may be saved once the next batch is on disk.
func (m *Machine) Apply(now limiter.Instant, op ownership.Op, attached *Book, hasStray bool) {
	h := m.holding(op.Partition)
	m.history.now = now.Wall
	if op.Kind == ownership.OpInstall || op.Kind == ownership.OpMerge {
		m.markDamagedByClock(now, h)
	}
	switch op.Kind {
	case ownership.OpOpen:
		m.mergeAside(now, h)
		m.open(h, op.Copy)
	case ownership.OpInstall:
		m.install(now, h, attached, hasStray, op.Copy.Gap)
	case ownership.OpLabel:
		// A handoff has a book if there are no standbys. So has the label that follows the last merge
		// of a gap, but that book is the stray, and must not replace the owner's.
		if attached != nil && !h.version.isOwnedInTermOf(op.Copy) {
			m.install(now, h, attached, hasStray, op.Copy.Gap)
		}

		// A snapshot is on the branch of its gap already. On a further one, it would not reach what
		// its sender has written since and did not get confirmed.
		ownsWithGap := op.Copy.Role == ownership.Owner && op.Copy.Gap == ownership.AllLost
		if ownsWithGap && !h.installed {
			// The copy may be from an old disk, or a crash has kept the header of its gap but not its branch.
			m.seal(h, op.CompleteIn)
			m.open(h, op.Copy)
		}
	case ownership.OpMerge:
		if attached == nil {
			attached = m.stray(h, now.Wall) // the node's own
		}
		m.lead(h, chainID(op.Copy.Span.Chain), op.Copy.Term)
		m.merge(now, h, attached, op.Copy.Gap)
	case ownership.OpDemote:
		h.installed = false
		m.seal(h, op.CompleteIn)
	default:
		return
	}
	if op.Copy.Role == ownership.Owner {
		m.pinAll(now, h)
	}
}

// open starts a branch, because the new owner may lack confirmed records of the old one.
func (m *Machine) open(h *holding, c ownership.Copy) {
	head := Position{Chain: chainID(c.Span.Chain), Opened: c.Term, Term: c.Term}
	isNewCluster := c.GapEpoch == 1 && len(h.version.positions()) == 0
	if isNewCluster {
		head.Opened = 0 // a new cluster need not store a version for each partition
	}
	h.version.fork(head)
	m.saveVersion(&h.storedBook)
}

// lead records that this node owns the book in a term. From then on the book's version reaches
// whatever earlier owners wrote and did not get confirmed.
func (m *Machine) lead(h *holding, chain, term uint64) {
	v := &h.version
	hasUnorderedBranch := v.head.Chain == noChain && v.head.Opened != 0
	switch {
	case chain == noChain && !hasUnorderedBranch:
		// The node runs without a cluster, so no term orders its records against those of other nodes.
		v.fork(Position{Chain: noChain, Opened: m.nextNonce()})
	case v.head.Chain == chain:
		v.head.Term = max(v.head.Term, term)
	case v.head == Position{}:
		v.head = Position{Chain: chain, Term: term} // the cluster's first branch
	default:
		// The book was last written outside this cluster.
		v.fork(Position{Chain: chain, Opened: term, Term: term})
	}
}

// seal records until when a book was a complete copy, before it becomes a stray or gets a gap.
func (m *Machine) seal(h *holding, completeIn ownership.Version) {
	if completeIn.Epoch == 0 {
		return
	}
	chain := chainID(completeIn.Chain)
	head := &h.version.head
	if *head == (Position{}) {
		head.Chain = chain // a first branch without records is not stored
	}
	if head.Chain == chain {
		head.Epoch = max(head.Epoch, completeIn.Epoch)
		m.saveVersion(&h.storedBook)
	}
}

// install replaces the book with an owner's.
func (m *Machine) install(now limiter.Instant, h *holding, snapshot *Book, hasStray bool, gap ownership.Gap) {
	// A node that returns can become a replica before the owner has fetched its stray.
	bookIsStray := hasStray && !h.installed
	if bookIsStray && snapshot.version.needs(&h.version, gap) {
		m.replace(h.asideBook(), m.stray(h, now.Wall))
	}
	m.replace(&h.storedBook, snapshot)
	h.installed = true
}

// merge adds a stray to the book of its owner.
func (m *Machine) merge(now limiter.Instant, h *holding, stray *Book, gap ownership.Gap) {
	if h.version.needs(&stray.version, gap) {
		h.merged = true
		m.forbidRollback(h.partition)
	}
	if gap != ownership.AllLost && m.isBlank(h) && !h.version.covers(&stray.version) {
		// The book is complete, so the stray is another cluster's. It must become an addend, or a later
		// copy of it could not be told from what this cluster counts meanwhile.
		m.noteBeginning(h, now.Wall)
	}
	merged := combine(&h.Book, stray, now.Wall, m.policies)
	merged = h.keepReopenedCounters(merged)
	changedCounters := m.replace(&h.storedBook, merged)
	for _, key := range changedCounters {
		m.pin(now, key, h.entries.get(key))
	}
}

// mergeAside combines the book with the one that was set aside.
func (m *Machine) mergeAside(now limiter.Instant, h *holding) {
	h.installed = false
	if h.aside != nil {
		m.replace(&h.storedBook, m.stray(h, now.Wall))
		m.replace(h.aside, new(Book))
	}
}

// Release deletes what the node no longer needs of a partition of which it has no stray. The
// partition's header on disk must say the same.
func (m *Machine) Release(p int, hasCopy bool) {
	h := m.holding(p)
	if h.aside != nil {
		m.replace(h.aside, new(Book))
	}
	if !hasCopy {
		m.replace(&h.storedBook, new(Book))
	}
}

// Snapshot returns the book of which the node has the given copy. It is valid until the next step.
func (m *Machine) Snapshot(c ownership.Copy) *Book {
	h := m.holding(c.Partition)
	m.lead(h, chainID(c.Span.Chain), c.Term)
	h.unseen = Position{}
	return &h.Book
}

// Stray returns the node's stray of a partition. It is valid until the next step.
func (m *Machine) Stray(now limiter.Instant, p int) *Book {
	h := m.holding(p)
	m.markDamagedByClock(now, h)
	h.unseen = Position{}
	return m.stray(h, now.Wall)
}

// Records returns how many records the node's book of a partition has had. Of two copies in one term,
// that with the higher number is the later one.
func (m *Machine) Records(p int) uint64 { return m.holding(p).version.records() }

// HasAside reports whether the node has entries of a partition that are not in its copy.
func (m *Machine) HasAside(p int) bool {
	aside := m.holding(p).aside
	return aside != nil && aside.entries.len() > 0
}
