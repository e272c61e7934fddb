package acceptance_test

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var bothModes = testcluster.Options{Policies: []policy.Policy{daily, conserved}}

// exhaustSides uses up n new keys on both sides of a split. It returns the
// total of each key, and for how many keys each side admitted the whole limit.
func (c *trial) exhaustSides(a, b nodes, p policy.Policy, n int) (totals []int, twice int) {
	keys := c.FreshKeys(n)
	totals = c.exhaust(a, p, keys)
	for i, admitted := range c.exhaust(b, p, keys) {
		if totals[i] >= limit && admitted >= limit {
			twice++
		}
		totals[i] += admitted
	}
	return totals, twice
}

// n3 is split from n1 and n2, and new nodes join n3. They must not turn its
// side into a second majority.
func TestNewNodesJoinMinority(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, newcomers := range map[string]int{"one": 1, "two": 2} {
		t.Run(name, func(t *testing.T) {
			o := bothModes
			o.EvictAfter = time.Hour // so that only a majority admits limits in full
			run(t, 0, o, func(c *trial) {
				c.form("a", "a", "b")
				c.CutZone("b")
				time.Sleep(5 * time.Second)
				for range newcomers {
					c.Start(c.FreshName(), testcluster.NodeOptions{Zone: "b", Join: []string{"n3"}})
				}
				time.Sleep(15 * time.Second)
				a := c.named(c.Zone("a")...)
				b := c.named(c.Zone("b")...)

				totals, twice := c.exhaustSides(a, b, daily, 200)
				c.Require(twice == 0, "both sides admitted the whole limit for %d of 200 keys, want 0", twice)
				c.Require(slices.Max(totals) > limit, "available admitted up to %d, want the split to cause an excess", slices.Max(totals))
				bound := limit*3/2 + len(c.Nodes()) // plus one first call per process
				c.Require(slices.Max(totals) <= bound, "available admitted up to %d of %d, want at most %d", slices.Max(totals), limit, bound)
				totals, _ = c.exhaustSides(a, b, conserved, 200)
				c.Require(slices.Max(totals) <= limit, "conserve admitted up to %d, want at most %d", slices.Max(totals), limit)
			})
		})
	}
}

// A firewall that rejects makes each side look dead to the other. Each side
// may then admit an available limit in full, but not a conserved one.
func TestRejectingFirewall(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, bothModes, func(c *trial) {
		c.Reject([]string{"n1", "n2"}, []string{"n3"})
		time.Sleep(2 * healsWithin)
		a := c.named("n1", "n2")
		b := c.named("n3")
		totals, _ := c.exhaustSides(a, b, daily, 40)
		c.Require(slices.Max(totals) > limit, "available admitted up to %d, want the firewall to cause an excess", slices.Max(totals))
		c.Require(slices.Max(totals) <= 2*limit, "available admitted up to %d of %d, want at most twice that", slices.Max(totals), limit)
		totals, _ = c.exhaustSides(a, b, conserved, 40)
		c.Require(slices.Max(totals) <= limit, "conserve admitted up to %d, want at most %d", slices.Max(totals), limit)
		c.Heal()
		c.RequireWhole(healsWithin, "the firewall is gone")
	})
}

// What the minority admitted during a split is charged to the owners within
// 5 s of the nodes reconnecting, at a round trip of 10 ms.
func TestReconcile(t *testing.T) { reconcile(t, testkit.Pick(t, 300, 2000)) }

func TestReconcile100000Keys(t *testing.T) {
	expensive(t)
	reconcile(t, 100_000)
}

func reconcile(t *testing.T, n int) {
	run(t, 3, testcluster.Options{}, func(c *trial) {
		candidates := c.KeysOf(daily, 3*n, "n1", "n2")
		c.Delay(5*time.Millisecond, 0)
		c.Cut([]string{"n1", "n2"}, []string{"n3"})
		time.Sleep(3 * time.Second)
		keys := c.spendShares("n3", daily, candidates, n)
		c.Heal()
		c.Await(10*time.Second, "the nodes to reconnect", c.Connected)
		time.Sleep(5 * time.Second)
		charged := 0
		for _, key := range keys {
			// Asking the owner takes no virtual time.
			r := policy.Request{Policy: daily.Name, Key: key, Cost: limit, Peek: true}
			if d, err := c.Node(c.ownerOf(daily, key)).Check(c.t.Context(), r); err == nil && !d.Allowed && d.Remaining == limit-1 {
				charged++
			}
		}
		c.Require(charged == n, "%d of %d keys were charged exactly once within 5 s, want all", charged, n)
	})
}

// An owner spends its escrow, returns, and is cut off again while it reconciles with itself.
func TestConserveHoldsWhenTheNetworkFlaps(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, up := range []time.Duration{70 * time.Millisecond, 100 * time.Millisecond} {
		t.Run(up.String(), func(t *testing.T) {
			run(t, 3, bothModes, func(c *trial) {
				keys := c.KeysOf(conserved, 5, "n3")
				totals := make([]int, 5)
				useUp := func(via string) {
					for i, admitted := range c.exhaust(c.named(via), conserved, keys) {
						totals[i] += admitted
					}
				}
				c.Pause("n3")
				time.Sleep(time.Second)
				useUp("n3")
				c.Require(slices.Min(totals) > 0 && slices.Max(totals) <= limit/3, "the paused owner admitted %v, want its escrow", totals)
				c.Resume("n3")
				time.Sleep(up)
				c.Cut([]string{"n3"}, []string{"n1", "n2"})
				time.Sleep(2 * time.Second)
				useUp("n1")
				c.Heal()
				time.Sleep(healsWithin)
				useUp("n1")
				c.Require(slices.Max(totals) <= limit, "conserve admitted up to %d, want at most %d", slices.Max(totals), limit)
			})
		})
	}
}

// A node's share is part of its side's pool, so it is used up with the pool.
func TestAUsedUpPoolLeavesNoShare(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 5, testcluster.Options{}, func(c *trial) {
		keys := c.KeysOf(daily, 11, "n1") // an odd number, so that both nodes check each key
		c.Cut([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
		time.Sleep(2 * time.Second)
		pooled := c.ask(c.named("n1", "n2"), daily, slices.Repeat(keys, limit/2), 1, time.Second)
		c.Require(pooled.Admitted > 0 && pooled.Denied > 0, "the pool: %+v, want it used up", pooled)

		c.Cut([]string{"n1"}, []string{"n2"})
		time.Sleep(2 * time.Second)
		alone := c.ask(c.named("n2"), daily, keys, 1, 0)
		c.RequireShares(alone, alone.Calls)
		c.Require(alone.Admitted == 0, "without the pool, n2 admitted %d more calls, want 0", alone.Admitted)
		c.Heal()
	})
}
