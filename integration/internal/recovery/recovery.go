// Package recovery checks that a test's cluster serves again after its faults.
package recovery

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// keysPerNode is how many keys of each policy are tried through each node.
const keysPerNode = 8

// Require ends all faults of the network and of the running nodes. It then requires that every node
// comes to get answers from the owners. It restarts no node, so enough of them must be running.
// It does nothing if the test has already failed.
func Require(t testing.TB, c *testcluster.Cluster) {
	t.Helper()
	if t.Failed() {
		return
	}
	repair(c)
	deadline := time.Now().Add(testkit.Timeout)
	for _, n := range c.Nodes() {
		for err := probe(t.Context(), n); err != nil; err = probe(t.Context(), n) {
			if time.Now().After(deadline) {
				t.Errorf("%s does not serve %v after the faults have ended: %v", n.Name(), testkit.Timeout, err)
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func repair(c *testcluster.Cluster) {
	c.Delay(0, 0)
	c.Loss(0)
	c.Heal()
	for _, n := range c.Nodes() {
		c.Slow(n.Name(), 0)
		c.Throttle(n.Name(), 0, 0)
		if n.Paused() {
			c.Resume(n.Name())
		}
	}
}

// probe peeks at unused keys through n, and returns an error unless their owners would admit them.
func probe(ctx context.Context, n *testcluster.Node) error {
	for _, p := range n.Policies().Policies() {
		for i := range keysPerNode {
			d, err := n.Peek(ctx, p.Name, fmt.Sprintf("recovery-%s-%d", n.Name(), i))
			if err != nil {
				return fmt.Errorf("policy %s: %w", p.Name, err)
			}
			// A conserved limit stays reduced, even to nothing, while members are down.
			wronglyDenied := !d.Allowed && p.OnCut != policy.Conserve
			if wronglyDenied || !d.Source.Whole() {
				return fmt.Errorf("policy %s: allowed is %t, from the source %v", p.Name, d.Allowed, d.Source)
			}
		}
	}
	return nil
}
