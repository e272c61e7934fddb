package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/transport"
)

func TestHeldUpdateReceivesItsResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions})
		owner := replication.NewOwner(replication.OwnerOptions{Table: table, Clock: cluster.NewClock()})
		h := peerHandler{Owner: owner, Table: table, Meter: new(overload.Meter)}
		ops := []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: 3}}
		call := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{Hi: 1, Lo: 2}, ops)

		later := h.holdLater(&call, make([]limiter.Result, 1))
		verdict := later(time.Second)
		if verdict.Code != transport.CodeOK || ops[0].Result.Value != 3 {
			t.Errorf("code %v, result %+v; want the value 3", verdict.Code, ops[0].Result)
		}
	})
}

func TestCallThatMayBeStaleDoesNotWaitForTheLease(t *testing.T) {
	t.Parallel()
	table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions})
	clock := cluster.NewClock()
	withoutLease := replication.New(replication.Options{Table: table, Clock: clock})
	defer withoutLease.Close()
	owner := replication.NewOwner(replication.OwnerOptions{Table: table, Clock: clock, Driver: withoutLease})
	h := peerHandler{Owner: owner, Table: table, Meter: new(overload.Meter)}
	call := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{Hi: 1, Lo: 2}, []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: 3}})
	table.Open(ring.Partition(call.Subject.Point()))

	results := make([]limiter.Result, 1)
	if h.Handle(&call, results).Later == nil {
		t.Fatal("an ordinary call does not wait")
	}
	if v := h.HandleMaybeStale(&call, results); v.Later != nil || v.Code != transport.CodeElsewhere {
		t.Errorf("got %+v, want the call to be sent back at once", v)
	}
}

// poolingOwner counts for a side without a majority.
type poolingOwner struct{ *replication.Owner }

func (poolingOwner) UsesPool(*limiter.Call) bool { return true }

func TestCallThatMayBeStaleStaysOutOfThePool(t *testing.T) {
	t.Parallel()
	table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions})
	owner := replication.NewOwner(replication.OwnerOptions{Table: table, Clock: cluster.NewClock()})
	h := peerHandler{Owner: poolingOwner{owner}, Table: table}
	ops := []keyspace.CounterOp{{Kind: keyspace.OpAdd, Value: 3}}
	call := limiter.NewUpdate(limiter.OriginRedis, limiter.Subject{Hi: 1, Lo: 2}, ops)

	results := make([]limiter.Result, 1)
	if v := h.HandleMaybeStale(&call, results); v.Code != transport.CodeElsewhere {
		t.Errorf("got %+v, want the call to be sent back", v)
	}
	if v := h.Handle(&call, results); v.Code != transport.CodeOK || ops[0].Result.Value != 3 {
		t.Errorf("the call that was sent again got %+v and the value %d, want 3", v, ops[0].Result.Value)
	}
}
