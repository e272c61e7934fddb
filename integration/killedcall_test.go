package integration

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Calls start at short intervals, so the fault finds one at every stage of a check and of a
// settlement. Those that fail are repeated afterwards.
func TestInterruptedCallsAreChargedOnce(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*testcluster.Cluster){
		"failover":       func(c *testcluster.Cluster) { c.Kill("n2") },
		"quick restart":  func(c *testcluster.Cluster) { c.Restart("n2") },
		"late restart":   func(c *testcluster.Cluster) { c.Kill("n2"); time.Sleep(3 * time.Second); c.Restart("n2") },
		"power failure":  func(c *testcluster.Cluster) { c.PowerOff("n2"); time.Sleep(3 * time.Second); c.Restart("n2") },
		"planned change": func(c *testcluster.Cluster) { c.Stop("n2") },
	} {
		t.Run(name, func(t *testing.T) {
			if name != "late restart" {
				testkit.FullOnly(t)
			}
			testcluster.RunWith(t, 3, plans(true), func(t *testing.T, c *testcluster.Cluster) {
				time.Sleep(time.Second)
				c.Delay(time.Millisecond, 0)
				n := c.Node("n1")
				calls := make([]settledCall, 300)
				var running sync.WaitGroup
				for i := range calls {
					calls[i] = settledCall{key: fmt.Sprint("k", i), actual: []int64{30, 150}[i%2]}
					running.Go(func() {
						time.Sleep(time.Duration(i) * 50 * time.Microsecond)
						calls[i].resume(t, n)
					})
				}
				synctest.Sleep(14 * time.Millisecond)
				fault(c)
				running.Wait()
				time.Sleep(10 * time.Second)
				c.Delay(0, 0)
				for _, call := range calls {
					if call.receipt == "" && !errors.Is(call.err, policy.ErrMaybeApplied) {
						wantUsed(t, n, "plan", call.key, 0)
					}
					call.resume(t, n)
					testkit.Must(t, call.err)
					if d, err := n.Settle(t.Context(), call.receipt, 1); err != nil || !d.Repeated {
						t.Errorf("another settlement of %s is no repeat: %v", call.key, err)
					}
					wantUsed(t, n, "plan", call.key, call.actual)
				}
			})
		})
	}
}

// settledCall is a check with an estimate of 100, and its settlement.
type settledCall struct {
	key, receipt string
	actual       int64
	err          error // of the last attempt
}

// resume makes the check unless it has succeeded, and then settles it.
func (s *settledCall) resume(t *testing.T, n *testcluster.Node) {
	if s.receipt == "" {
		d, err := n.Check(t.Context(), policy.Request{Policy: "plan", Key: s.key, Cost: 100, Receipt: true, ID: "job"})
		s.receipt = d.Receipt
		s.err = err
		if err != nil {
			return
		}
	}
	_, s.err = n.Settle(t.Context(), s.receipt, s.actual)
}
