package replication

import (
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

var (
	errOnlyCopies   = errors.New("the handoff did not finish, and no remaining member is known to have some of this node's counters")
	errPendingUsage = errors.New("what this node admitted from its share was not charged to the owners")
)

// Loss describes what the cluster may lose if this node exits now, or returns nil. Call it before
// [Driver.Resign], after which the node no longer knows who has its counters.
//
// A node with a data directory loses nothing, because it saves what it has. Nor does the last node,
// because no cluster is left.
func (d *Driver) Loss() (err error) {
	d.update(func() {
		if !d.activeLocked() || d.disk.store != nil || d.isLastLocked() {
			return
		}
		switch {
		case d.hasOnlyCopiesLocked():
			err = errOnlyCopies
		case d.hasPendingUsageLocked():
			err = errPendingUsage
		}
	})
	return err
}

// isLastLocked reports whether no other node could take this one's counters. A member that does not
// answer counts as one that could, because it may only be starved of CPU.
func (d *Driver) isLastLocked() bool {
	othersMayRun := slices.ContainsFunc(d.authorityLocked().configs(), d.peers.othersMayRunLocked)
	return !othersMayRun && !d.hasNewcomerLocked()
}

// awaitsNewcomerLocked reports whether the only member should stay for a node that it has yet to admit,
// because its counters would otherwise end with it.
func (d *Driver) awaitsNewcomerLocked() bool {
	if !d.activeLocked() || d.disk.store != nil || !d.authorityLocked().Votes(d.self) {
		return false
	}
	return d.hasNewcomerLocked() && slices.ContainsFunc(d.holdings.allTablesLocked(), hasCounters)
}

// hasNewcomerLocked reports whether gossip shows an owner that is no member yet, and is not stopping.
func (d *Driver) hasNewcomerLocked() bool {
	announced := d.view.Load().Announced()
	for name, l := range d.peers.links {
		if d.authorityLocked().lists(name) || cluster.Refuses(l.peer) {
			continue
		}
		// A node that has left is off the ring too, but it has answered.
		stillStarting := l.process.ID == 0
		if stillStarting || slices.Contains(announced, name) {
			return true
		}
	}
	return false
}

func (d *Driver) hasOnlyCopiesLocked() bool {
	for _, scope := range []ownership.Scope{ownership.Primary, ownership.Provisional} {
		for _, p := range d.machine.Stranded(scope) {
			if d.holdings.hasCountersInLocked(scope, p) {
				return true
			}
		}
	}
	return false
}

func (d *Driver) hasPendingUsageLocked() bool {
	if d.escrow.share == nil || d.o.Replicas == nil {
		return false // nothing is reconciled
	}
	for range d.escrow.share.Pending {
		return true
	}
	return false
}

// hasCountersInLocked reports whether the copy or the stray of a partition has anything in it.
func (hs *holdings) hasCountersInLocked(scope ownership.Scope, p int) bool {
	hs.catchUpLocked(p)
	now := hs.system.Now()
	t := hs.tablesLocked(scope)
	inCopy := t.in[p] != nowhere && !isEmptyState(t.copyTable(p).State(now, p))
	inStray := t.partitions[p].hasStray && !isEmptyState(t.strayState(now, p))
	inLedger := scope == ownership.Primary && hs.hasEntries(p)
	return inCopy || inStray || inLedger
}

func isEmptyState(state []byte) bool {
	keepAll := func(limiter.CounterID, *time.Duration, *int64) bool { return true }
	kept, err := limiter.EditCounters(nil, state, keepAll)
	return err == nil && len(kept) == 0
}
