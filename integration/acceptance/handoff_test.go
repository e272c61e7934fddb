package acceptance_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// during calls each key through n again and again while change runs, and returns the answers by key.
func (c *trial) during(n *testcluster.Node, p policy.Policy, keys []string, pause time.Duration, change func()) []acceptance.Tally {
	var done atomic.Bool
	var callers sync.WaitGroup
	defer callers.Wait()
	defer done.Store(true)
	answers := make([]acceptance.Tally, len(keys))
	for i := range keys {
		callers.Go(func() {
			time.Sleep(pause * time.Duration(i) / time.Duration(len(keys)))
			for !done.Load() {
				answers[i].Add(c.ask(nodes{n}, p, keys[i:i+1], 1, 0))
				time.Sleep(pause)
			}
		})
	}
	change()
	return answers
}

func sum(answers []acceptance.Tally) (total acceptance.Tally) {
	for _, a := range answers {
		total.Add(a)
	}
	return total
}

// Conserved and durable calls neither fail nor are miscounted while a node joins and another leaves.
func TestConfirmedCallsThroughJoinAndLeave(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	t.Parallel()
	const count = 1_000_000
	window := limiter.Limit{Algorithm: limiter.FixedWindow, Count: count, Period: 24 * time.Hour, Align: limiter.AlignFirst}
	onDisk := window
	onDisk.Durable = true
	for _, p := range []policy.Policy{
		{Name: "conserved", Limits: []limiter.Limit{window}, OnCut: policy.Conserve},
		{Name: "durable", Limits: []limiter.Limit{onDisk}},
	} {
		t.Run(p.Name, func(t *testing.T) {
			run(t, 3, testcluster.Options{Policies: []policy.Policy{p}, Disks: p.Limits[0].Durable}, func(c *trial) {
				c.Delay(2*time.Millisecond, 0)
				n1 := c.Node("n1")
				keys := c.FreshKeys(64)
				answers := c.during(n1, p, keys, 5*time.Millisecond, func() {
					c.Start("n4", testcluster.NodeOptions{})
					time.Sleep(500 * time.Millisecond)
					c.Stop("n2")
				})
				got := sum(answers)
				miscounted := 0
				c.Require(got.Denied+got.Errors == 0, "calls: %+v, want all admitted", got)
				for i, key := range keys {
					if d, err := n1.Peek(c.t.Context(), p.Name, key); err != nil || d.Remaining != count-int64(answers[i].Admitted) {
						miscounted++
					}
				}
				c.Require(miscounted == 0, "%d of %d keys were miscounted, want 0", miscounted, len(keys))
			})
		})
	}
}

// A leave with many keys holds up no call for longer than its deadline.
func TestLeaveWith600000Keys(t *testing.T) {
	expensive(t)
	run(t, 2, testcluster.Options{}, func(c *trial) {
		keys := c.FreshKeys(600_000)
		for i, key := range keys {
			if d, err := c.Node(c.ownerOf(daily, key)).AllowN(c.t.Context(), daily.Name, key, limit); err != nil || !d.Allowed {
				c.t.Fatalf("spending on a healthy cluster: %+v, %v", d, err)
			}
			if i%2000 == 0 {
				time.Sleep(25 * time.Millisecond) // lets replication keep up
			}
		}
		c.Delay(2*time.Millisecond, 0)
		time.Sleep(2 * time.Second)
		var got acceptance.Tally
		var asking sync.WaitGroup
		n1 := c.named("n1")
		asking.Go(func() { got = c.ask(n1, daily, keys[:6000], 1, 1500*time.Millisecond) })
		c.Stop("n2")
		asking.Wait()
		c.Require(got.Admitted+got.Errors == 0, "spent keys during the leave: %+v, want all denied", got)
	})
}

// Without standbys, the node that stood in for a paused owner admits nothing when that returns.
func TestOwnerReturnsWithoutStandby(t *testing.T) {
	testkit.FullOnly(t)
	denying := policy.Policy{Name: "denying", Limits: perDay, OnUnreachable: policy.Deny}
	run(t, 3, testcluster.Options{Policies: []policy.Policy{denying}, NoStandby: true}, func(c *trial) {
		keys := c.SpendOn(denying, c.KeysOf(denying, 20, "n3"), limit)
		c.Delay(2*time.Millisecond, 0)
		c.Pause("n3")
		time.Sleep(2 * time.Second)
		got := sum(c.during(c.Node("n1"), denying, keys, 5*time.Millisecond, func() {
			c.Resume("n3")
			time.Sleep(1500 * time.Millisecond)
		}))
		c.Require(got.Errors > 0, "%d calls found the owner unreachable, want some", got.Errors)
		c.Require(got.Admitted == 0, "%d of %d calls for spent keys were admitted, want 0", got.Admitted, got.Calls)
	})
}

// A node that is cut off does not claim to have handed off its counters.
func TestDrainFailsWhenCutOff(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, testcluster.Options{}, func(c *trial) {
		c.Spend(daily, 100, 1)
		c.Cut([]string{"n3"}, []string{"n1", "n2"})
		time.Sleep(time.Minute) // gossip has given up on the others by then
		err := c.Node("n3").Drain(c.t.Context())
		c.Require(err != nil, "Drain returned %v, want an error", err)
	})
}
