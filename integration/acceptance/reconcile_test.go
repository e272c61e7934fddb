package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A second split interrupts reconciliation, with a batch or its answers in flight. Every
// key is charged exactly once, also if the partitions have another owner by then.
func TestSplitDuringReconcile(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	t.Parallel()
	for _, row := range []struct {
		name   string
		policy policy.Policy
		after  time.Duration
		usual  string // the change that runs without -long
	}{
		{"available, answers lost", daily, 0, "failover"},
		{"available, calls lost", daily, 17 * time.Millisecond, "same owner"},
		{"conserved, answers lost", conserved, 0, "handoff"},
		{"conserved, calls lost", conserved, 37 * time.Millisecond, "failover"}, // the first batch waits for the standby
	} {
		for name, change := range map[string]func(*trial){
			"same owner": func(*trial) {},
			"failover":   func(c *trial) { c.Kill("n2") },
			"handoff":    func(c *trial) { c.Stop("n2") },
		} {
			t.Run(row.name+", "+name, func(t *testing.T) {
				if name != row.usual {
					expensive(t)
				}
				o := testcluster.Options{Policies: []policy.Policy{row.policy}}
				if row.policy.Name == conserved.Name {
					// Keep n4 from forming a provisional group. After the merge of its counters, the
					// owner would charge an unanswered conserved call again rather than risk losing it.
					o.EvictAfter = time.Hour
				}
				run(t, 4, o, func(c *trial) {
					splitDuringReconcile(c, row.policy, row.after, change)
				})
			})
		}
	}
}

// splitDuringReconcile has n4 reconcile keys of n2. It splits n4 off again the given time
// after n2 has charged the first batch, and calls change during that split.
func splitDuringReconcile(c *trial, p policy.Policy, after time.Duration, change func(*trial)) {
	const n, batch = 1200, 1024
	majority := []string{"n1", "n2", "n3"}
	minority := []string{"n4"}
	keys := c.KeysOf(p, 5*n, "n2")
	unused := c.KeysOf(p, 1, "n2")[0]
	c.Delay(5*time.Millisecond, 0)
	c.Cut(majority, minority)
	time.Sleep(3 * time.Second)
	spent := c.spendShares("n4", p, keys, n)
	// remaining asks a key's owner, which takes no virtual time.
	remaining := func(key string) int64 {
		for _, node := range c.Nodes() {
			if owns, _ := node.IsAuthority(p.Name, key); owns {
				d, _ := node.Check(c.t.Context(), policy.Request{Policy: p.Name, Key: key, Cost: limit, Peek: true})
				return d.Remaining
			}
		}
		return -1
	}
	// charged counts keys by their units. An absent node's escrow lowers a conserved limit,
	// so it compares them with an unused key.
	charged := func(keys []string) map[int64]int {
		counts := make(map[int64]int)
		whole := remaining(unused)
		for _, key := range keys {
			counts[whole-remaining(key)]++
		}
		return counts
	}
	c.Heal()
	for i := 0; i < 10_000 && charged(spent[:50])[1] == 0; i++ {
		time.Sleep(time.Millisecond)
	}
	for i := 0; i < 100 && charged(spent)[1] < batch; i++ { // a batch can arrive in parts
		time.Sleep(time.Millisecond)
	}
	time.Sleep(after)
	c.Cut(majority, minority)
	time.Sleep(5 * time.Second)
	before := charged(spent)[1]
	change(c)
	time.Sleep(10 * time.Second)
	c.Heal()
	c.Await(10*time.Second, "the nodes to reconnect", c.Connected)
	time.Sleep(5 * time.Second)
	got := charged(spent)
	c.Require(before > 0, "%d of %d keys were charged at the second split, want some", before, n)
	c.Require(got[1] == n, "keys by units charged: %v, want all %d with 1", got, n)
}
