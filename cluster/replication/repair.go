package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// An edit describes how a list or a value differs from its previous version, so a replica can apply it
// only if it has all earlier changes. The changes of a partition are therefore numbered, and a replica
// that has missed one, or cannot apply one, asks the owner for a full copy.

// repair says when a replica has asked for a full copy. It asks again in a later epoch or term,
// because the request may have ended with its stream or its owner.
type repair struct {
	version ownership.Version
	term    uint64
}

// applyChangeLocked applies a change to this node's replica.
func (rp *replicator) applyChangeLocked(now limiter.Instant, from ownership.Process, it *changesItem, c *change) {
	t := rp.holdings.scopes[it.Scope]

	// Apply the change even if an earlier one is missing. It still brings the replica closer to its
	// owner, which may fail before the repair.
	err := t.replicas.Update(now, c.Partition, c.State)
	switch {
	case err != nil && it.Full:
		rp.log.Error("cannot read the counters that a peer has sent", "partition", c.Partition, "error", err)
	case it.Full:
		t.noteCopy(c.Partition, c.Number)
	case err == nil && c.Number == t.lastChange[c.Partition]+1:
		t.countChange(c.Partition)
	default:
		rp.askForCopyLocked(from, it.Scope, c.Partition, repair{version: it.Version, term: c.Term})
	}
}

// countChange records that the copy of a partition has one more change, and returns that change's number.
func (t *tables) countChange(p int) uint64 {
	t.lastChange[p]++
	return t.lastChange[p]
}

// noteCopy records that the copy of a partition has all changes up to the given one.
func (t *tables) noteCopy(p int, lastChange uint64) {
	t.lastChange[p] = lastChange
	delete(t.repairs, p)
}

// noteRepair records a request for a full copy. It reports false if the same request is still open.
func (t *tables) noteRepair(p int, request repair) (isNew bool) {
	if t.repairs[p] == request {
		return false
	}
	if t.repairs == nil {
		t.repairs = make(map[int]repair)
	}
	t.repairs[p] = request
	return true
}

// askForCopyLocked asks the owner for a full copy of a partition, unless the same request is still open.
func (rp *replicator) askForCopyLocked(owner ownership.Process, scope ownership.Scope, p int, request repair) {
	s := rp.streams.toLocked(owner)
	if s == nil || !rp.holdings.scopes[scope].noteRepair(p, request) {
		return
	}
	rp.log.Debug("a replica has missed a change; asking for a full copy", "partition", p)
	rp.streams.enqueueLocked(s, &missedItem{Scope: scope, Partition: p})
}

// receiveMissedLocked schedules the copy that a replica asks for. It is paced like a snapshot.
func (rp *replicator) receiveMissedLocked(from ownership.Process, it *missedItem) {
	if s := rp.streams.toLocked(from); s != nil {
		s.handoff.postponeCopy(*it)
	}
}
