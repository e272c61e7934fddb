package driver

import (
	"cmp"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// This file carries the ledger's records and books between nodes.

// sendRecordsLocked puts the ledger's messages on the streams.
func (rp *replicator) sendRecordsLocked() {
	for _, m := range rp.o.Ledger.TakeMessages() {
		s := rp.streams.toLocked(m.To)
		if s == nil || s.broken[ownership.Primary] == m.Version {
			continue
		}

		// A record builds on its partition's snapshot, which may still be waiting for a batch.
		for i := range m.Records {
			rp.handoffs.expediteLocked(s, ownership.Primary, m.Records[i].Partition)
		}
		rp.streams.enqueueLocked(s, (*recordsItem)(m))
		s.callsUntil = rp.now() + timing.Deadline
	}
}

// sendLastRecordsLocked queues the records of all calls that the table decided before a partition
// was closed for a handoff.
func (rp *replicator) sendLastRecordsLocked() {
	rp.o.Ledger.Step(func(*ledger.Machine, limiter.Instant) {}) // waits for a call in progress
	rp.sendRecordsLocked()
}

// receiveRecordsLocked passes a peer's records and acknowledgments to the ledger. It first runs the
// backlog of their partitions, so that the records are applied to the current books.
func (rp *replicator) receiveRecordsLocked(from ownership.Process, it *recordsItem) {
	rp.core.authorityLocked() // publishes it, because the ledger must know of a snapshot or a handoff just before the records
	for i := range it.Records {
		rp.holdings.catchUpLocked(it.Records[i].Partition)
		rp.handoffs.noteCallLocked(from, ownership.Primary, it.Records[i].Partition)
	}
	rp.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.Receive(now, from, (*ledger.Message)(it)) })
}

// attachBookLocked adds the ledger's part to the counters of a snapshot, a stray or a handoff.
func (hs *holdings) attachBookLocked(message *ownership.Message, counters *payload) {
	hs.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		var book *ledger.Book
		if _, isStray := message.Body.(ownership.Merge); isStray {
			book = m.Stray(now, counters.Partition)
		} else {
			header := hs.scopes[ownership.Primary].partitions[counters.Partition].copy
			header.Partition = counters.Partition
			book = m.Snapshot(header)
		}
		counters.Book = book.Append(nil)
	})
}

// applyToLedgerLocked is the ledger's part of an operation in the primary scope. counters may be nil.
func (hs *holdings) applyToLedgerLocked(op ownership.Op, counters *payload) {
	hasStray := hs.scopes[ownership.Primary].partitions[op.Partition].hasStray
	hs.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		var book *ledger.Book
		if counters != nil {
			book = cmp.Or(counters.book, new(ledger.Book))
		}
		m.Apply(now, op, book, hasStray)
	})
}

// mergesOwnBook reports whether op adds entries that the node has set aside. That cannot wait in the
// backlog, because the next header on disk may call the copy complete.
func (hs *holdings) mergesOwnBook(op ownership.Op) (merges bool) {
	if op.Kind == ownership.OpMerge && op.Scope == ownership.Primary {
		hs.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { merges = m.HasAside(op.Partition) })
	}
	return merges
}

// releaseBooksLocked lets the ledger delete the entries of a partition that it no longer needs. It
// does nothing while the partition has a stray, or a removed header that describes the entries may
// still be on disk.
func (dk *disk) releaseBooksLocked(p int) {
	h := &dk.holdings.scopes[ownership.Primary].partitions[p]
	if h.stray == nil && !h.hasStray && dk.dropping[p] == 0 {
		dk.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { m.Release(p, h.copy.Role != ownership.None) })
	}
}

// hasEntries reports whether the ledger has anything of a partition.
func (hs *holdings) hasEntries(p int) (has bool) {
	hs.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { has = m.Has(p) })
	return has
}

// ledgerSize returns the number of the ledger's counters, and that of its counters and calls.
func (hs *holdings) ledgerSize() (counters, all int) {
	hs.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) {
		counters = m.Counters()
		all = m.Len()
	})
	return counters, all
}
