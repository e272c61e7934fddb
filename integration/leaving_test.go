package integration

import (
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// One who leaves sends a check on to who stays, while the other still has its counters.
func TestTwoOfThreeLeaveAtOnce(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("the handover has to outlast a deadline, which takes many counters")
	}
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		var requests []policy.Request
		for _, key := range keys(100_000) {
			requests = append(requests, policy.Request{Policy: "tokens", Key: key})
		}
		n.CheckAll(t.Context(), requests)
		c.Delay(time.Millisecond, 2*time.Millisecond)
		var all sync.WaitGroup
		for i, r := range requests[:3000] {
			all.Go(func() {
				time.Sleep(time.Duration(i) * 20 * time.Microsecond)
				if d, err := n.Check(t.Context(), r); err != nil || d.Remaining != 8 {
					t.Errorf("check %d: %+v, %v", i, d.Result, err)
				}
			})
		}
		all.Go(func() { c.Stop("n2") })
		time.Sleep(4 * time.Millisecond)
		c.Stop("n3")
		all.Wait()
	}, tokens(10))
}
