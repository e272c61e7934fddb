package replication

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// newLoneReplicator returns the replicator of a node that has a role in the only partition.
func newLoneReplicator(t *testing.T, role ownership.Role) *replicator {
	t.Helper()
	parent := newLoneParent(t, nil)
	parent.become(t, role)
	holdings := newHoldings(parent.env)
	if role == ownership.Owner {
		holdings.applyOpLocked(ownership.Op{Kind: ownership.OpOpen, Copy: ownership.Copy{Role: role}}, input{}, nil)
		holdings.catchUpLocked(0)
	}
	streams := newStreamSet(parent.env)
	return &replicator{env: parent.env, holdings: holdings, streams: streams, handoffs: newHandoffSender(parent.env, holdings, streams)}
}

// takeItems removes the items that are queued for a process, with those of the next batch.
func (rp *replicator) takeItems(to ownership.Process) (items []item) {
	s := rp.streams.toLocked(to)
	rp.handoffs.enqueueBatchLocked(s, 0, overload.Load{})
	for _, m := range s.queue {
		for it := range decodeItems(m.items) {
			items = append(items, it)
		}
	}
	s.abandon()
	return items
}

func TestAReplicaRepairsAMissedChange(t *testing.T) {
	t.Parallel()
	owner := newLoneReplicator(t, ownership.Owner)
	replica := newLoneReplicator(t, ownership.Replica)
	limit := limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: 100 * 365 * 24 * time.Hour}

	// charge returns the change that one unit of a key causes.
	charge := func(key uint64) *changesItem {
		call, results := clustertest.Take(limiter.Subject{Hi: key}, limit)
		testkit.Must(t, owner.o.Table.Do(owner.system.Now(), call, results))
		owner.flushLocked(ownership.Primary)
		return owner.takeItems(loneReplica)[0].(*changesItem)
	}
	wantCopied := func(key uint64, want int64) {
		t.Helper()
		call, _ := clustertest.Take(limiter.Subject{Hi: key}, limit)
		if got := replica.o.Replicas.Window(call.Charges[0].ID(call.Subject)).Used; got != want {
			t.Errorf("the replica has %d units of key %d, want %d", got, key, want)
		}
	}
	wantRequests := func(want int) []item {
		t.Helper()
		requests := replica.takeItems(loneOwner)
		if len(requests) != want {
			t.Fatalf("the replica has asked for %d copies, want %d", len(requests), want)
		}
		return requests
	}

	replica.receiveChangesLocked(loneOwner, charge(1))
	wantCopied(1, 1)
	wantRequests(0)

	// The changes after a lost one still apply, and cause one request.
	charge(2)
	replica.receiveChangesLocked(loneOwner, charge(1))
	replica.receiveChangesLocked(loneOwner, charge(1))
	wantCopied(1, 3)
	wantCopied(2, 0)
	request := wantRequests(1)[0].(*missedItem)

	owner.receiveMissedLocked(loneReplica, request)
	replica.receiveChangesLocked(loneOwner, owner.takeItems(loneReplica)[0].(*changesItem))
	wantCopied(2, 1)

	replica.receiveChangesLocked(loneOwner, charge(2))
	wantCopied(2, 2)
	wantRequests(0)

	stale := charge(2)
	stale.Changes[0].Term--
	replica.receiveChangesLocked(loneOwner, stale)
	wantCopied(2, 2)
}
