package replication

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/limiter"
)

// replicator sends the changes of the counters that this node owns to their replicas, and applies the
// changes that other owners send. The ledger's records travel through it too.
type replicator struct {
	*env
	holdings *holdings
	streams  *streamSet
	handoffs *handoffSender

	// flushAt is when the changed counters are next sent to the replicas.
	flushAt ownership.Time
	// flushPaidAt is the time before which awaitReplicas causes no flush. It needs no lock.
	flushPaidAt atomic.Int64
}

// flushIfDueLocked queues the changed counters once in each tick, and reports whether it did. They then
// share their write with the heartbeats.
func (rp *replicator) flushIfDueLocked() bool {
	now := rp.now()
	if now < rp.flushAt {
		return false
	}
	rp.flushAt = tick.Next(now, tick.Length)
	rp.flushLocked(ownership.Primary)
	rp.flushLocked(ownership.Provisional)
	return true
}

// flushLocked queues the changed counters of a scope for their replicas.
func (rp *replicator) flushLocked(scope ownership.Scope) {
	r := rp.parent.authorityLocked() // publishing can drop the provisional tables, so it comes first
	t := rp.holdings.scopes[scope]
	if t != nil && t.tracking {
		rp.sendChangesLocked(r, scope, limiter.FlushOptions{})
	}
}

// closePartitionLocked stops the table from deciding a partition, and queues its last changes for
// the replicas. It goes by the published authority, in which the node is still the owner.
func (rp *replicator) closePartitionLocked(scope ownership.Scope, p int) {
	t := rp.holdings.scopes[scope]
	if !t.owned.Has(p) {
		return
	}
	rp.sendChangesLocked(rp.published.Load(), scope, limiter.FlushOptions{Closes: true, Partition: p})
}

// changeBatch collects the changes for one replica.
type changeBatch struct {
	changesItem
	bytes int // of the states
}

var changeBatches = sync.Pool{New: func() any { return new(changeBatch) }}

// sendChangesLocked runs a flush of a scope's table, and queues the changes for the replicas.
func (rp *replicator) sendChangesLocked(r *routing, scope ownership.Scope, flush limiter.FlushOptions) {
	t := rp.holdings.scopes[scope]
	batches := make(map[ownership.ID]*changeBatch)
	var receivers []ownership.ID // in a fixed order, unlike the map
	enqueue := func(id ownership.ID, b *changeBatch) {
		if s := rp.streams.toReplicaLocked(r, scope, id); s != nil {
			rp.streams.enqueueLocked(s, &b.changesItem) // which encodes it at once
		}
		delete(batches, id)
		clear(b.Changes)
		b.Changes = b.Changes[:0]
		b.bytes = 0
		changeBatches.Put(b)
	}

	// While the scope is apart, the changedApart table has nothing to apply edits to.
	flush.TakesEdits = func(int) bool { return !r.Apart(scope) }
	flush.Visit = func(p int, state []byte) {
		number := t.countChange(p)
		rp.holdings.noteChangesLocked(r, scope, p, state)
		if len(state) >= worthAPause && r.Apart(scope) {
			rp.noteFlushed(len(state))
		}
		w, replicas, _ := r.Header(scope, p, ownership.Available)
		for _, id := range replicas {
			b := batches[id]
			if b == nil {
				b = changeBatches.Get().(*changeBatch)
				b.Scope = scope
				b.Version = w.Version
				batches[id] = b
				receivers = append(receivers, id)
			}
			b.Changes = append(b.Changes, change{Partition: p, Term: w.Term, Number: number, State: state})
			b.bytes += len(state)
			if b.bytes >= fullMessageBytes {
				enqueue(id, b)
			}
		}
	}

	t.owned.Flush(rp.system.Now(), flush)
	for _, id := range receivers {
		if b := batches[id]; b != nil { // a full batch has left already
			enqueue(id, b)
		}
	}
}

// changesPerPrefetch is how many changes a replica prefetches in one loop. Nearly every change
// misses the CPU cache, and in a short loop the processor overlaps those misses.
const changesPerPrefetch = 32

// receiveChangesLocked applies the changes of the partitions that this node replicates for their sender.
func (rp *replicator) receiveChangesLocked(from ownership.Process, it *changesItem) {
	r := rp.parent.authorityLocked()
	t := rp.holdings.scopes[it.Scope]
	now := rp.system.Now()

	// Ignore the changes if either node has been removed since they were sent.
	write := ownership.Write{From: from, Scope: it.Scope, Version: it.Version}
	if !r.Continues(write, rp.self) {
		return
	}

	current := it.Changes[:0]
	for _, c := range it.Changes {
		if r.Follows(it.Scope, c.Partition, c.Term) {
			rp.holdings.catchUpLocked(c.Partition)
			t.move(now, c.Partition, inReplicas)

			// A full copy also has counters that no call has changed.
			if !it.Full {
				rp.holdings.noteChangesLocked(r, it.Scope, c.Partition, c.State)
			}
			current = append(current, c)
		}
	}

	for changes := range slices.Chunk(current, changesPerPrefetch) {
		for _, c := range changes {
			t.replicas.PrefetchChanges(c.State)
		}
		for i := range changes {
			rp.applyChangeLocked(now, from, it, &changes[i])
		}
	}
}

// separateChangesLocked closes a partition before op merges or imports it. Closing records the
// changes that calls have made so far, and keeps them separate from the counters that op adds.
func (rp *replicator) separateChangesLocked(op ownership.Op) {
	r := rp.published.Load()
	switch {
	case r == nil:
	case op.Kind == ownership.OpMerge && r.Apart(op.Scope):
		rp.closePartitionLocked(op.Scope, op.Partition) // an open partition would report the merged counters as changes
	case op.Kind == ownership.OpImport && op.Scope == ownership.Primary:
		rp.closePartitionLocked(ownership.Provisional, op.Partition)
		rp.closePartitionLocked(ownership.Primary, op.Partition) // until adoptChangesLocked
	}
}
