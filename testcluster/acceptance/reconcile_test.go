package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A second split interrupts reconciliation, with payments or with their answers in
// flight. No key is charged twice, and only the batch in flight can be lost.
func TestSplitDuringReconcile(t *testing.T) {
	slow(t)
	t.Parallel()
	for _, after := range []time.Duration{7 * time.Millisecond, 17 * time.Millisecond} {
		t.Run(after.String(), func(t *testing.T) {
			run(t, 3, testcluster.Options{}, func(c *trial) {
				const n, batch = 4000, 1024
				keys := c.keysOf(daily, 3*n, "n1")
				c.Delay(5*time.Millisecond, 0)
				c.Cut([]string{"n1", "n2"}, []string{"n3"})
				time.Sleep(3 * time.Second)
				var spent []string
				for _, key := range keys {
					if len(spent) < n && c.ask(c.named("n3"), daily, []string{key}, 1, 0).admitted == 1 {
						spent = append(spent, key)
					}
				}
				// charged counts keys by the units that n1 has charged, which takes no virtual time.
				charged := func(keys []string) map[int64]int {
					counts := make(map[int64]int)
					for _, key := range keys {
						d, _ := c.Node("n1").Check(c.t.Context(), policy.Request{Policy: daily.Name, Key: key, Cost: limit, Peek: true})
						counts[limit-d.Remaining]++
					}
					return counts
				}
				c.Heal()
				for i := 0; i < 10_000 && charged(spent[:50])[1] == 0; i++ {
					time.Sleep(time.Millisecond)
				}
				time.Sleep(after)
				c.Cut([]string{"n1", "n2"}, []string{"n3"})
				time.Sleep(5 * time.Second)
				before := charged(spent)[1]
				c.Heal()
				c.Await(10*time.Second, "the nodes to reconnect", c.Connected)
				time.Sleep(5 * time.Second)
				got := charged(spent)
				c.require(before > 0 && before < n, "%d of %d keys were charged at the second split, want some", before, n)
				c.require(got[0] <= batch && got[0]+got[1] == n, "keys by units charged: %v, want at most %d with 0 and the rest of %d with 1", got, batch, n)
			})
		})
	}
}
