package driver

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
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
	p := c.Partition

	// Apply the change even if an earlier one is missing. It still brings the replica closer to its
	// owner, which may fail before the repair.
	err := t.replicas.Update(now, p, c.State)
	switch {
	case err != nil && it.Full:
		rp.log.Error("cannot read the counters that a peer has sent", "partition", p, "error", err)
	case it.Full:
		t.noteCopy(p, c.Number)
	case err == nil && c.Number == t.lastChange[p]+1:
		t.lastChange[p] = c.Number
	default:
		rp.askForCopyLocked(from, it.Scope, p, repair{version: it.Version, term: c.Term})
	}
}

// noteCopy records that the copy of a partition has all changes up to the given one.
func (t *tables) noteCopy(p int, lastChange uint64) {
	t.lastChange[p] = lastChange
	delete(t.repairs, p)
}

// askForCopyLocked asks the owner for a full copy of a partition, unless the same request is still open.
func (rp *replicator) askForCopyLocked(owner ownership.Process, scope ownership.Scope, p int, request repair) {
	t := rp.holdings.scopes[scope]
	s := rp.streams.toLocked(owner)
	if s == nil || t.repairs[p] == request {
		return
	}
	if t.repairs == nil {
		t.repairs = make(map[int]repair)
	}
	t.repairs[p] = request
	rp.log.Debug("a replica has missed a change; asking for a full copy", "partition", p)
	rp.streams.enqueueLocked(s, &missedItem{Scope: scope, Partition: p})
}

// receiveMissedLocked schedules the copy that a replica asks for. It is paced like a snapshot.
func (rp *replicator) receiveMissedLocked(from ownership.Process, it *missedItem) {
	if s := rp.streams.toLocked(from); s != nil && !slices.Contains(s.missed, *it) {
		s.missed = append(s.missed, *it)
	}
}
