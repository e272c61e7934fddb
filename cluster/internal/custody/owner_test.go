package custody

import (
	"context"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/clustertest"
	"github.com/murmurate/murmurate/cluster/internal/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// silentCustody is that of node "a" in a cluster of ids, with no sessions to the others.
func silentCustody(t *testing.T, ids ...string) *Custody {
	t.Helper()
	c := New(Options{Table: closedTable(), Clock: base.NewClock()})
	t.Cleanup(c.Close)
	c.Follow(clustertest.View(t, nil, ids...))
	return c
}

// routedOwner is the owner of node "a" in a cluster of ids, and a router that reaches peers.
func routedOwner(t *testing.T, peers map[string]base.Peer, ids ...string) (*Owner, *route.Router) {
	t.Helper()
	view, c := clustertest.View(t, peers, ids...), silentCustody(t, ids...)
	owner := NewOwner(OwnerOptions{Table: c.table, Clock: c.clock, Custody: c})
	return owner, route.New(route.Options{
		View: func() *base.View { return view }, Local: owner, Locator: owner, Clock: c.clock, Deadline: 50 * time.Millisecond,
	})
}

// What is on its way from here can be overtaken by a call: the new owner then
// says that this node still has it.
func TestCallOvertakesTheCounters(t *testing.T) {
	t.Parallel()
	b := &clustertest.Peer{}
	b.Answer = func(context.Context, time.Time, *limiter.Call, []limiter.Result) error {
		if b.Calls == 1 {
			return &base.ElsewhereError{Holder: "a"}
		}
		return nil
	}
	owner, router := routedOwner(t, map[string]base.Peer{"b": b}, "a", "b")
	c := owner.custody
	subject := clustertest.SubjectOf(t, c.view, "b")
	p := ring.Partition(subject.Point())
	c.mu.Lock()
	c.moving[p] = "b"
	c.mu.Unlock()
	time.AfterFunc(10*time.Millisecond, func() {
		c.arrived(&batch{parcel: parcel{partitions: []int{p}}}, nil)
	})
	call, results := clustertest.Take(subject, clustertest.PerHour(1))
	if err := router.Do(t.Context(), call, results); err != nil || b.Calls != 2 {
		t.Errorf("b was asked %d times: %v", b.Calls, err)
	}
}
