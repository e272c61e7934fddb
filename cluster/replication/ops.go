package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// applyLocked carries out an operation of the machine. in is the event that has caused it.
func (d *Driver) applyLocked(op ownership.Op, in input) {
	p := op.Partition
	h := &d.holdings.tablesLocked(op.Scope).partitions[p]

	// One event can cause operations on many partitions, but its counters belong to only one.
	counters := in.attached
	if counters != nil && (counters.Partition != p || op.Kind == ownership.OpDiscard) {
		counters = nil
	}

	// Stop deciding at once if the node is no longer the owner. Stop also if the merge of its own stray
	// will wait in the backlog, or calls would be decided without those counts.
	mergesOwnStray := op.Kind == ownership.OpMerge && counters == nil
	if op.Copy.Role != ownership.Owner || mergesOwnStray {
		d.replicator.closePartitionLocked(op.Scope, p)
	}

	d.replicator.separateChangesLocked(op)
	d.holdings.applyOpLocked(op, in, counters)

	opensEmpty := op.Kind == ownership.OpOpen && h.stray == nil
	if opensEmpty && op.Copy.Span.Since < op.Copy.GapEpoch {
		d.reporter.noteReopenedLocked()
	}

	d.progressAt = d.now()
	if op.Scope == ownership.Primary {
		d.disk.saveHeaderLocked(op)
	}
}

// applyOpLocked changes the headers of an operation's partition, and adds the rest of the work to its
// backlog. in is the event that has caused it. counters are nil if none were attached.
func (hs *holdings) applyOpLocked(op ownership.Op, in input, counters *payload) {
	t := hs.tablesLocked(op.Scope)
	p := op.Partition
	h := &t.partitions[p]
	hs.inheritChangesLocked(counters)

	transferred := in.transfers(p) && h.copy.Role == ownership.Replica && op.Copy.Role == ownership.Owner
	if transferred {
		hs.received++
	}

	restored := hs.lineages[p].restored
	if op.Scope == ownership.Primary {
		hs.noteOpLocked(op, counters)
	} else if restored {
		t.fromCheckpoint = true
	}
	if transferred && counters != nil && op.Scope == ownership.Primary {
		hs.lineages[p].replaceHole(counters.Hole) // without standbys, the counters come with the Transfer
	}

	// The headers change now, and the tables follow in the backlog.
	h.copy = op.Copy
	if op.Kind == ownership.OpInstall && op.Scope == ownership.Primary {
		hs.loweredIn[p].Store(counters.LoweredIn)
	}

	switch op.Kind {
	case ownership.OpDemote, ownership.OpImport:
		h.stray = &op.Stray
	case ownership.OpDiscard:
		h.stray = nil
	default:
	}

	// Look up the other scope now, because it may be dropped before the backlog runs.
	other := hs.scopes[1-op.Scope]
	if op.Kind == ownership.OpImport {
		hs.backlog.imported = 2 * other.owned.Len() // with as many replicas
	}

	hs.laterLocked(p, func(now limiter.Instant) {
		forTable := counters
		if op.Kind == ownership.OpMerge {
			merge := in.event.(*ownership.Message).Body.(ownership.Merge)
			forTable = hs.countersToMergeLocked(now, merge, counters)
		}
		if op.Kind == ownership.OpDiscard && op.Scope == ownership.Primary {
			hs.forgetChangesLocked(p)
		}
		if op.Kind == ownership.OpDemote && op.Scope == ownership.Primary && restored {
			t.discard(p) // any gap would take the stray's higher counts, but an offer is judged
		}
		if op.Kind == ownership.OpImport {
			hs.importLocked(now, p, other, t)
		}
		if err := t.apply(now, op, forTable, transferred); err != nil {
			hs.log.Error("cannot read the counters that a peer has sent", "partition", p, "error", err)
		}
		if op.Scope == ownership.Primary {
			hs.applyToLedgerLocked(op, counters)
		}
	})

	// Some work cannot wait. Attached counters point into the transport message, which is valid only
	// until Receive returns. And the sender of a Transfer takes the answer as a sign that this node is
	// ready for more.
	if counters != nil || transferred || hs.mergesOwnBook(op) {
		hs.catchUpLocked(p)
	}
}

// transfers reports whether the event hands this node a partition.
func (in input) transfers(p int) bool {
	m, _ := in.event.(*ownership.Message)
	if m == nil {
		return false
	}
	transfer, is := m.Body.(ownership.Transfer)
	return is && transfer.Partition == p
}

// apply does the table work of an operation. counters are nil if none were attached.
func (t *tables) apply(now limiter.Instant, op ownership.Op, counters *payload, transferred bool) error {
	p := op.Partition
	h := &t.partitions[p]
	switch op.Kind {
	case ownership.OpOpen:
		t.in[p] = inOwned
		if h.hasStray {
			return t.store(now, p, inOwned, t.strayState(now, p))
		}
	case ownership.OpInstall:
		t.move(now, p, inReplicas)
		t.noteCopy(p, counters.LastChange)
		return t.replicas.Update(now, p, counters.State)
	case ownership.OpMerge:
		if counters != nil {
			return t.merge(now, p, counters.State)
		}
		return t.merge(now, p, t.strayState(now, p)) // the node's own
	case ownership.OpLabel:
		return t.relabel(now, op, counters, transferred)
	case ownership.OpDrop:
		t.discard(p)
	case ownership.OpDemote:
		t.addStray(now, p, t.withdraw(now, p))
	case ownership.OpDiscard:
		h.hasStray = false
		h.imported = false
		t.spare(&t.strays).Discard(p)
	case ownership.OpImport:
		h.imported = true
	}
	return nil
}

// relabel moves a copy to the table for its new role, after a handoff in either direction or a failover.
func (t *tables) relabel(now limiter.Instant, op ownership.Op, counters *payload, transferred bool) error {
	p := op.Partition
	if op.Copy.Role == ownership.Replica {
		t.move(now, p, inReplicas)
		return nil
	}
	if transferred && counters != nil {
		return t.store(now, p, inOwned, counters.State)
	}
	t.move(now, p, inOwned)
	return nil
}

// attachmentLocked returns the counters for a message that carries some, or nil.
func (hs *holdings) attachmentLocked(m *ownership.Message) *payload {
	p, carries := carriesCounters(m.Body)
	t := hs.tablesLocked(m.Scope)
	if !carries {
		return nil
	}

	_, isTransfer := m.Body.(ownership.Transfer)
	if isTransfer && t.tracking {
		return nil // the receiver is a replica, and closePartitionLocked has sent it the last changes
	}

	hs.catchUpLocked(p)
	table := t.copyTable(p)
	merge, isMerge := m.Body.(ownership.Merge)
	if merge.OnlyChanges {
		table = hs.apartTableLocked()
	} else if isMerge {
		table = t.spare(&t.strays)
	}

	counters := &payload{Partition: p, State: table.State(hs.system.Now(), p), LastChange: t.lastChange[p]}
	if hs.published.Load().Apart(m.Scope) {
		counters.ChangedApart = hs.apartTableLocked().State(hs.system.Now(), p)
	}

	if m.Scope == ownership.Primary {
		counters.LoweredIn = hs.loweredIn[p].Load()
		counters.Hole = hs.lineages[p].hole()
		if isMerge {
			counters.Hole = hs.lineages[p].strayHole(hs.system.Now())
		}
		hs.attachBookLocked(m, counters)
	}
	return counters
}
