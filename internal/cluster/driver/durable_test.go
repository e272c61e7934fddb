package driver

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/clustertest"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// notebook is a Journal that writes down what it is told.
type notebook struct {
	kept    map[limiter.CounterID]limiter.Window
	lowered int
	fails   error // of whoever waits; nobody waits without
}

func (n *notebook) Keep(id limiter.CounterID, w limiter.Window, _ int64) base.Kept {
	n.kept[id] = w
	return n.wait()
}

func (n *notebook) Lower(id limiter.CounterID, read func() limiter.Window, _ int64) base.Kept {
	n.lowered++
	n.kept[id] = read()
	return n.wait()
}

func (n *notebook) In(int) []limiter.CounterID { return nil }

func (n *notebook) Forget([]limiter.CounterID) {}

func (n *notebook) wait() base.Kept {
	if n.fails == nil {
		return nil
	}
	return func(time.Duration) error { return n.fails }
}

// quotaCall charges a durable limit of 10 beside one that is not.
func quotaCall(op limiter.Op, cost int64) *limiter.Call {
	quota := &limiter.Limit{Name: "q", Algorithm: limiter.Quota, Count: 10, Period: time.Hour, Durable: true}
	rate := &limiter.Limit{Name: "r", Algorithm: limiter.TokenBucket, Count: 100, Period: time.Hour}
	call := &limiter.Call{Op: op, Subject: limiter.Subject{Lo: 1}, Charges: []limiter.Charge{
		{Limit: rate, Tag: rate.Tag(), Cost: cost}, {Limit: quota, Tag: quota.Tag(), Cost: cost},
	}}
	call.Hold, call.Lapse = limiter.HoldID{Lo: 1}, time.Second
	call.Lease, call.TTL = limiter.LeaseID{Lo: 1}, time.Second
	call.Receipt = limiter.ReceiptID{Lo: uint64(cost)}
	switch { // of the charge of 3, or of 1
	case op == limiter.Settle && cost == 0:
		call.Receipt.Lo, call.Charged = 1, 1
	case op == limiter.Settle:
		call.Receipt.Lo, call.Charged = 3, 3
	}
	return call
}

// routerOf returns the router of a lone node.
func routerOf(t *testing.T, journal Journal) *route.Router {
	t.Helper()
	clock, view := base.NewClock(), clustertest.View(t, nil, "a")
	table := limiter.NewTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
	d := New(Options{Table: table, Clock: clock, Journal: journal})
	t.Cleanup(d.Close)
	d.Follow(view)
	owner := NewOwner(OwnerOptions{Table: table, Clock: clock, Driver: d, Journal: journal})
	return route.New(route.Options{
		View: func() *base.View { return view }, Local: owner, Locator: owner, Clock: clock, Deadline: 50 * time.Millisecond,
	})
}

// The journal hears of what was charged or held, and of nothing else.
func TestOwnerHasDurableCountersKept(t *testing.T) {
	t.Parallel()
	book := &notebook{kept: make(map[limiter.CounterID]limiter.Window)}
	router := routerOf(t, book)
	id := quotaCall(limiter.Take, 1).Charges[1].ID(limiter.Subject{Lo: 1})
	for i, step := range []struct {
		op      limiter.Op
		cost    int64
		used    int64
		lowered int
	}{
		{limiter.Peek, 3, 0, 0},
		{limiter.Take, 3, 3, 0},
		{limiter.Take, 0, 3, 0},
		{limiter.Take, 8, 3, 0}, // denied
		{limiter.Take, 7, 10, 0},
		{limiter.Reset, 1, 0, 1},
		{limiter.Take, 2, 2, 1},
		{limiter.Acquire, 9, 2, 1}, // denied
		{limiter.Acquire, 3, 5, 1},
		{limiter.Hold, 1, 6, 1}, // so that confirming it needs no write
		{limiter.Occupy, 1, 6, 1},
		{limiter.Settle, 5, 8, 1},
		{limiter.Settle, 5, 8, 1}, // again
		{limiter.Take, 1, 9, 1},
		{limiter.Settle, 0, 8, 2},
		{limiter.Refund, 1, 7, 3}, // which nobody waits for
	} {
		results := make([]limiter.Result, 2)
		if err := router.Do(context.Background(), quotaCall(step.op, step.cost), results); err != nil {
			t.Fatal(err)
		}
		if book.kept[id].Used != step.used || book.lowered != step.lowered || len(book.kept) > 1 {
			t.Errorf("step %d: kept %+v, lowered %d times; want %+v", i, book.kept, book.lowered, step)
		}
	}
}

// What could not be kept is not answered as admitted.
func TestOwnerThatCannotKeep(t *testing.T) {
	t.Parallel()
	full := errors.New("no space left on device")
	for _, journal := range []Journal{nil, &notebook{kept: make(map[limiter.CounterID]limiter.Window), fails: full}} {
		router := routerOf(t, journal)
		results := make([]limiter.Result, 2)
		err := router.Do(context.Background(), quotaCall(limiter.Take, 1), results)
		if !errors.Is(err, base.ErrUnreachable) || !errors.Is(err, base.ErrNotKept) || journal != nil && !errors.Is(err, full) {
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
