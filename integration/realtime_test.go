package integration

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// keyTally counts the calls that a key's owner has admitted.
type keyTally struct {
	policy, key string
	admitted    atomic.Int64
}

// A join, a leave and a crash under load, with standbys and disks. This test runs on real
// time so that the race detector sees it. A slow machine can make calls fail and leases
// lapse, so it asserts only that calls succeed eventually and no confirmed call is forgotten.
func TestMembershipChangesOnRealTime(t *testing.T) {
	testkit.FullOnly(t)
	const (
		count    = 1_000_000_000
		patience = 2 * time.Minute
	)
	window := limiter.Limit{Algorithm: limiter.FixedWindow, Count: count, Period: 24 * time.Hour, Align: limiter.AlignFirst}
	onDisk := window
	onDisk.Durable = true
	all := []policy.Policy{
		{Name: "available", Limits: []limiter.Limit{window}},
		{Name: "conserved", Limits: []limiter.Limit{window}, OnCut: policy.Conserve},
		{Name: "durable", Limits: []limiter.Limit{onDisk}},
	}
	c := testcluster.New(t, testcluster.Options{Policies: all, Disks: true})
	for range 3 {
		c.Start(c.FreshName(), testcluster.NodeOptions{})
	}
	n1 := c.Node("n1")
	var keys []*keyTally
	for i := range 8 {
		for _, p := range all {
			keys = append(keys, &keyTally{policy: p.Name, key: fmt.Sprint("k", i)})
		}
	}
	// settle waits until the cluster is at rest, and every key has been admitted since.
	settle := func(after string) {
		t.Helper()
		c.Await(patience, "agreement after "+after, func() bool { return c.Agree() && c.Connected() })
		for _, k := range keys {
			before := k.admitted.Load()
			c.Await(patience, fmt.Sprintf("a call of %s after %s", k.policy, after), func() bool { return k.admitted.Load() > before })
		}
	}

	var stop atomic.Bool
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop.Store(true)
	for _, k := range keys {
		callers.Go(func() {
			for ; !stop.Load(); time.Sleep(20 * time.Millisecond) {
				if d, err := n1.Allow(t.Context(), k.policy, k.key); err == nil && d.Allowed && d.Source != limiter.SourceShare {
					k.admitted.Add(1)
				}
			}
		})
	}
	settle("the start")
	c.Start("n4", testcluster.NodeOptions{})
	settle("the join")
	c.StopWithin("n2", patience)
	settle("the leave")
	c.Restart("n3")
	settle("the crash")
	stop.Store(true)
	callers.Wait()

	for _, k := range keys {
		if k.policy == "available" {
			continue // a crash loses its last changes
		}
		var d policy.Decision
		c.Await(patience, "the owner of a "+k.policy+" key", func() bool {
			var err error
			d, err = n1.Peek(t.Context(), k.policy, k.key)
			return err == nil && d.Source == limiter.SourceOwner && d.Limit == count
		})
		if counted := count - d.Remaining; counted < k.admitted.Load() {
			t.Errorf("%s %s: %d calls are counted, and %d were admitted", k.policy, k.key, counted, k.admitted.Load())
		}
	}
}
