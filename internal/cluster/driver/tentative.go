package driver

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A crash turns a reservation into a charge. So a call's records are stored in one group with its
// reservation, and whoever inherits the charge recognizes a repeat of the call. Until the call is
// charged they are tentative: the owner ignores them. A record without its charge would make a
// repeat free, so whatever drops a reservation must also delete its records.

func (l *ledger) isTentative(id limiter.CounterID) bool {
	_, is := l.tentative[id]
	return is
}

// previewRecords returns the records to store with the call's reservations. They admit a repeat,
// so a call gets none if it is likely to be denied, or if it needs slots or conserved units
// that the marks do not cover.
func (c *durableCall) previewRecords(now limiter.Instant, needs []limiter.Reservation) []limiter.WindowCount {
	uncovered := func(charge limiter.Charge) bool {
		return charge.Limit.Algorithm == limiter.Concurrency || c.call.Conserve && !charge.Limit.Durable
	}
	if len(needs) == 0 || !c.owner.keepsRecordsOf(c.call) ||
		slices.ContainsFunc(c.call.Charges, uncovered) || slices.ContainsFunc(needs, c.blockedByReservations) {
		return nil
	}
	return c.owner.table.PreviewRecords(now, c.call, needs)
}

// repeatsUndecided reports whether another attempt of the call has reserved its units.
func (c *durableCall) repeatsUndecided(records []limiter.WindowCount) bool {
	return slices.ContainsFunc(records, func(r limiter.WindowCount) bool { return c.ledger.isTentative(r.ID) })
}

// storeTentative writes the records that the journal lacks. The group of the reservations must be open.
func (c *durableCall) storeTentative(now limiter.Instant, records []limiter.WindowCount) {
	for _, r := range records {
		if storedRecord(c.owner.journal, r.ID).End <= now.Wall {
			c.ledger.tentative[r.ID] = struct{}{}
			c.tentative, c.writes = append(c.tentative, r.ID), c.raise(c.writes, r.ID, r.Window, 0)
		}
	}
}

// withdraw deletes a record if it is still tentative.
func (m markWriter) withdraw(id limiter.CounterID) {
	if !m.ledger.isTentative(id) {
		return
	}
	m.lower(id, limiter.Window{}, 0)
	m.owner.journal.Lower(id, mark{}.window, 0) // even if the driver has closed
	delete(m.ledger.tentative, id)
}

// withdrawTentative deletes the tentative records of a partition that is about to close, because
// a handoff drops their reservations. The deletions must arrive before the Transfer, so they
// do not wait in the outbox. It needs the ledger's lock.
func (d *Driver) withdrawTentative(p int) {
	m := markWriter{owner: d.owner, ledger: d.ledgers.of(p), partition: p}
	for id := range m.ledger.tentative {
		if ring.Partition(id.Subject.Point()) == p {
			m.withdraw(id)
		}
	}
	r := d.published.Load()
	for _, deletion := range d.outbox.deletedRecords(p) {
		w, replicas, _ := r.Header(ownership.Primary, p, ownership.Durable)
		for _, id := range replicas {
			if s := d.replicaStream(r, ownership.Primary, id); s != nil {
				d.enqueue(s, &requestItem{Write: w, Mark: &deletion})
			}
		}
	}
}

// dropStaleRecords deletes the call records that a snapshot lacks, such as those that this node
// wrote just before it crashed. They stay if their counts will be merged from the node's stray.
func (d *Driver) dropStaleRecords(op ownership.Op, snapshot *payload) {
	p, j := op.Partition, d.o.Journal
	stray := d.scopes[ownership.Primary].partitions[p].stray
	if j == nil || stray != nil && (stray.Foreign || op.Copy.Gap != ownership.Complete) {
		return
	}
	current := make(map[limiter.CounterID]bool)
	for _, m := range snapshot.Durable {
		if m.ID.IsCallRecord() {
			current[m.ID] = true
		}
	}
	for _, id := range j.In(p) {
		if id.IsCallRecord() && !current[id] {
			d.awaitWrite(p, j.Lower(id, mark{}.window, 0))
		}
	}
}
