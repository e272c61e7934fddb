package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// During a long network split, one side may count apart from the cluster, starting from its old
// copies; see [ownership.Authority.Apart]. When the split heals, an owner that has lost nothing must
// merge only the counters that this side has changed. The others are out of date, and merging them
// would undo refunds and resets. Each node of the side collects the changed counters from the
// replication traffic that it sends and receives.

// apartTableLocked returns the table of the counters that changed while this node was apart, creating it
// if necessary.
func (hs *holdings) apartTableLocked() *limiter.Table {
	return hs.scopes[ownership.Primary].spare(&hs.changedApart)
}

// noteChangesLocked records the changes of a partition, if their scope is apart.
func (hs *holdings) noteChangesLocked(r *routing, scope ownership.Scope, p int, changes []byte) {
	if r.Apart(scope) {
		_ = hs.apartTableLocked().Update(hs.system.Now(), p, changes) // applyChangeLocked handles malformed changes
	}
}

// inheritChangesLocked adds the sender's record of what changed apart to this node's, so that the record
// survives if the sender exits before the split heals. counters may be nil.
func (hs *holdings) inheritChangesLocked(counters *payload) {
	if counters == nil || len(counters.ChangedApart) == 0 {
		return
	}
	table := hs.apartTableLocked()
	_ = table.Deposit(hs.system.Now(), counters.Partition, counters.ChangedApart) // a malformed state changes nothing
	table.Close(counters.Partition)                                               // Deposit opens the partition, but Update needs it closed
}

// noteLastChangesLocked records the unsent changes of a primary scope that stops being apart.
// previous may be nil.
func (hs *holdings) noteLastChangesLocked(previous, next *routing) {
	stopsBeingApart := previous != nil && previous.Apart(ownership.Primary) && !next.Apart(ownership.Primary)
	if !stopsBeingApart {
		return
	}
	hs.o.Table.Changed(hs.system.Now(), func(p int, changes []byte) {
		// This change is not sent. Skipping its number makes the replicas ask for a full copy.
		hs.scopes[ownership.Primary].countChange(p)
		hs.noteChangesLocked(previous, ownership.Primary, p, changes)
	})
}

// adoptChangesLocked adds what this node's side has counted to a partition that it is about to decide. The
// merge of the strays does that too, but can take seconds. Until then the copy from before the split
// would admit each limit once more.
func (hs *holdings) adoptChangesLocked(now limiter.Instant, p int) {
	t := hs.scopes[ownership.Primary]
	h := &t.partitions[p]
	if h.imported && h.copy.Role == ownership.Owner {
		h.imported = false
		_ = t.owned.Deposit(now, p, hs.apartTableLocked().State(now, p)) // it comes from a table, so it is valid
	}
}

// forgetChangesLocked drops a partition's changed counters after its stray in the primary scope has been
// discarded. A node that is still apart keeps them for the merge that is yet to come.
func (hs *holdings) forgetChangesLocked(p int) {
	if hs.changedApart != nil && !hs.published.Load().Apart(ownership.Primary) {
		hs.changedApart.Discard(p)
	}
}

// countersToMergeLocked returns the part of a stray that the table should merge. attached is nil if the
// stray is this node's own. A nil result means all of this node's own stray.
func (hs *holdings) countersToMergeLocked(now limiter.Instant, m ownership.Merge, attached *payload) *payload {
	p := m.Partition

	// A former owner brings its last charges. If a later owner has refunded or reset a counter of the
	// partition, keeping the higher count would undo that, so nothing is merged.
	wouldUndo := m.OwnedIn != 0 && hs.loweredIn[p].Load() > m.OwnedIn
	switch {
	case wouldUndo:
		return &payload{Partition: p}
	case m.OnlyChanges && attached == nil:
		return &payload{Partition: p, State: hs.apartTableLocked().State(now, p)}
	}
	return attached
}
