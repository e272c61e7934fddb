package replication

import (
	"cmp"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// attachBookLocked adds the ledger's part to the counters of a snapshot, a stray or a handoff.
func (hs *holdings) attachBookLocked(message *ownership.Message, counters *payload) {
	_, isStray := message.Body.(ownership.Merge)
	if !isStray && hs.published.Load().Config(ownership.Primary).IsGuest(message.To.ID) {
		return // a guest holds no durable count
	}

	hs.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		var book *ledger.Book
		if isStray {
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
