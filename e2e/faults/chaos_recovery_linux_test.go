package faults

import (
	"fmt"
	"os/exec"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// awaitRecovery ends the run unless attempt succeeds within harness.Patience. More faults would take the
// run outside the documented bounds.
func (c *chaos) awaitRecovery(attempt func() error) {
	if err := retryPatiently(attempt); err != nil {
		c.record.violate("no recovery", "%s: %v after %v: %v", stamp(time.Now()), harness.Patience, c.fault, err)
		c.t.FailNow()
	}
}

// retryPatiently calls attempt until it succeeds. After harness.Patience, it returns the last error.
func retryPatiently(attempt func() error) error {
	deadline := time.Now().Add(harness.Patience)
	for {
		if err := attempt(); err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// evictLost evicts the members that will never return, as an operator would. The cluster would not
// do it during a run, because its wait for cluster.evict_after begins again whenever a node restarts
// or loses its majority. Their escrow would add up, and conserved keys could not reach their limit.
func (c *chaos) evictLost() {
	for _, name := range c.lost {
		c.note("evict %s", name)
		c.awaitRecovery(func() error {
			p := c.running[0]
			evict := exec.Command(harness.Find(c.t, "ip"), "netns", "exec", c.bridge.Space(p.host),
				harness.Program(c.t), "members", "evict", "--server", "http://"+p.HTTP, name)
			if out, err := evict.CombinedOutput(); err != nil {
				return fmt.Errorf("evicting %s: %w: %s", name, err, out)
			}
			return nil
		})
	}
	c.lost = nil
}

// serves returns nil if new keys of each policy get their whole limit through every node.
func (c *chaos) serves() error {
	const keysPerNode = 4
	for _, policy := range chaosLimited {
		cost := chaosLimit
		if policy == "conserve" && len(c.lost) > 0 {
			cost = chaosLimit / 2 // the lost member's escrow is reserved
		}
		via := c.serving(policy)
		for i := range keysPerNode * len(via) {
			p := via[i%len(via)]
			a, err := harness.Check(p.HTTP, fmt.Sprintf(`{"policy":%q,"key":%q,"cost":%d}`, policy, c.freshKey(), cost))
			if err != nil {
				return fmt.Errorf("%s via %s: %w", policy, p.id, err)
			}
			if !a.Allowed || a.Source == "share" {
				return fmt.Errorf("%s via %s: a new key that asks for %d gets status %d from %s, with %d remaining",
					policy, p.id, cost, a.Status, a.Source, a.Remaining)
			}
		}
	}
	return nil
}
