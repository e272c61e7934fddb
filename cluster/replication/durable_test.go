package replication

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// quotaCall charges a durable limit of 10 beside one that is not.
func quotaCall(op limiter.Op, cost int64) *limiter.Call {
	quota := &limiter.Limit{Name: "q", Algorithm: limiter.Quota, Count: 10, Period: time.Hour, Durable: true}
	rate := &limiter.Limit{Name: "r", Algorithm: limiter.TokenBucket, Count: 100, Period: time.Hour}
	call := &limiter.Call{Op: op, Subject: limiter.Subject{Lo: 1}, Charges: []limiter.Charge{
		{Limit: rate, Tag: rate.Tag(), Cost: cost, Group: 1}, {Limit: quota, Tag: quota.Tag(), Cost: cost, Group: 1},
	}}
	call.Hold = limiter.HoldID{Lo: 1}
	call.Lapse = time.Second
	call.Lease = limiter.LeaseID{Lo: 1}
	call.TTL = time.Second
	call.Receipt = limiter.ReceiptID{Lo: uint64(cost)}
	switch { // of the charge of 3, or of 1
	case op == limiter.Settle && cost == 0:
		call.Receipt.Lo = 1
		call.Charged = 1
	case op == limiter.Settle:
		call.Receipt.Lo = 3
		call.Charged = 3
	}
	return call
}

// routerOf returns the router of a lone node.
func routerOf(t *testing.T, disk ledger.Store) *route.Router {
	t.Helper()
	clock := cluster.NewClock()
	view := clustertest.View(t, nil, "a")
	table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
	books, _ := ledger.Start(ledger.Options{Table: table}, disk, clock)
	t.Cleanup(books.Close)
	d := New(Options{Table: table, Clock: clock, Ledger: books})
	t.Cleanup(d.Close)
	d.Follow(view)
	owner := NewOwner(OwnerOptions{Table: table, Clock: clock, Driver: d})
	return route.New(route.Options{
		View: func() *cluster.View { return view }, Local: owner, Locator: owner, Clock: clock, Deadline: 50 * time.Millisecond,
	})
}

// The disk has what was charged by the time of the answer.
func TestOwnerHasDurableCountersKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, checkStoredCounts)
}

func checkStoredCounts(t *testing.T) {
	disk := new(memoryDisk)
	router := routerOf(t, disk)
	id := quotaCall(limiter.Take, 1).Charges[1].ID(limiter.Subject{Lo: 1})
	for i, step := range []struct {
		op   limiter.Op
		cost int64
		used int64
	}{
		{limiter.Peek, 3, 0},
		{limiter.Take, 3, 3},
		{limiter.Take, 0, 3},
		{limiter.Take, 8, 3}, // denied
		{limiter.Take, 7, 10},
		{limiter.Reset, 1, 0},
		{limiter.Take, 2, 2},
		{limiter.Acquire, 9, 2}, // denied
		{limiter.Acquire, 3, 5},
		{limiter.Hold, 1, 5},
		{limiter.Occupy, 1, 6},
		{limiter.Settle, 5, 8},
		{limiter.Settle, 5, 8}, // again
		{limiter.Take, 1, 9},
		{limiter.Settle, 0, 8},
		{limiter.Refund, 2, 6},
	} {
		results := make([]limiter.Result, 2)
		if err := router.Do(context.Background(), quotaCall(step.op, step.cost), results); err != nil {
			t.Fatal(err)
		}
		if used := disk.used(id); used != step.used {
			t.Errorf("step %d: %d units on disk, want %d", i, used, step.used)
		}
	}
}

// What could not be kept is not answered as admitted.
func TestOwnerThatCannotKeep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, checkRefusals)
}

func checkRefusals(t *testing.T) {
	full := errors.New("no space left on device")
	for _, journal := range []ledger.Store{nil, &memoryDisk{fails: full}} {
		router := routerOf(t, journal)
		results := make([]limiter.Result, 2)
		err := router.Do(context.Background(), quotaCall(limiter.Take, 1), results)
		if !errors.Is(err, cluster.ErrUnreachable) || !errors.Is(err, cluster.ErrNotKept) || (journal != nil && !errors.Is(err, full)) {
			t.Errorf("%v", err)
		}
		look := make([]limiter.Result, 2)
		err = router.Do(context.Background(), quotaCall(limiter.Peek, 1), look)
		if (err == nil) != (journal != nil) {
			t.Errorf("a look: %v", err)
		}
		if journal != nil && look[1].Remaining != 10 {
			t.Errorf("the refused call was charged, want 10 left: %+v", look[1])
		}
	}
}

func TestRecordWaitsForTheBacklogOfItsPartition(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := a.counter(m.t, ownership.Durable)
		var ran, overtaken bool
		b.mu.Lock() // an update would run so short a backlog at once
		b.holdings.laterLocked(c.partition(), func(limiter.Instant) {
			ran = true
			overtaken = b.holdings.hasEntries(c.partition())
		})
		b.mu.Unlock()

		a.mustTake(m.t, c, 30)
		if used := b.disk.used(c.id()); used != 30 || !ran || overtaken {
			m.t.Errorf("the standby has stored %d units, want 30; the backlog has run: %t, after the record: %t", used, ran, overtaken)
		}
	})
}
