package integration

import (
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/testcluster"
)

// wantNoOwner requires that a fault keeps n from getting an owner's answer for a key.
func wantNoOwner(t *testing.T, n *testcluster.Node, policyName, key string) {
	t.Helper()
	if d, err := n.Peek(t.Context(), policyName, key); err == nil && d.Source.Whole() {
		t.Errorf("the fault had no effect: %s got an answer from the %v", n.Name(), d.Source)
	}
}

// callTimer finds the longest of many concurrent calls. A fault that the cluster hides still shows as a wait.
type callTimer struct {
	mu      sync.Mutex
	longest time.Duration
}

// record notes the end of a call that began at the given time.
func (c *callTimer) record(began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.longest = max(c.longest, time.Since(began))
}

// wantDelay requires that a fault has made some call take at least so long.
func (c *callTimer) wantDelay(t *testing.T, least time.Duration) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.longest < least {
		t.Errorf("the fault had no effect: the longest call took %v, want at least %v", c.longest, least)
	}
}
