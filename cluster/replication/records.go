package replication

import (
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// This file carries the ledger's records between nodes.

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
		s.handoff.noteDurableCall(rp.now())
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
	rp.parent.authorityLocked() // publishes it, because the ledger must know of a snapshot or a handoff just before the records
	for i := range it.Records {
		rp.holdings.catchUpLocked(it.Records[i].Partition)
		rp.handoffs.noteCallLocked(from, ownership.Primary, it.Records[i].Partition)
	}
	rp.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.Receive(now, from, (*ledger.Message)(it)) })
}
