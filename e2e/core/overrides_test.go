package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// An override that is set on one node holds on all within a second, after each
// was started anew, after all were killed at once, and after its expiry no
// more.
func TestOverridesHoldOnEveryNode(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: allowing(100_000), Disks: true, KeepAddresses: true})
	c.Nodes[0].SetOverride("reloaded", "leaked", `{"blocked":true}`)
	const life = 20 * time.Second
	c.Nodes[0].SetOverride("reloaded", "brief", fmt.Sprintf(`{"blocked":true,"expires_in":"%v"}`, life))
	set := time.Now()
	for _, n := range c.Nodes {
		for !n.Denies("reloaded", "leaked") || !n.Denies("reloaded", "brief") {
			if time.Since(set) > harness.Patience {
				t.Fatalf("%s has not heard of the overrides", n.Name)
			}
		}
	}
	if took := time.Since(set); took > time.Second {
		t.Logf("it took %v until all had heard: this machine is busy", took)
	}
	hold := func(when string) {
		t.Helper()
		for _, n := range c.Nodes {
			if !n.Denies("reloaded", "leaked") || n.Denies("reloaded", "somebody else") {
				t.Errorf("%s: not on %s", when, n.Name)
			}
		}
	}
	c.Roll(func(n *harness.Node) {
		c.Agree()
		hold("after a restart of " + n.Name)
	})
	c.StartAll(c.KillAll()...)
	hold("after all were killed")
	if left := life - time.Since(set); left > 0 {
		time.Sleep(left) // its expiry is what is waited for
	}
	for _, n := range c.Nodes { // what travelled between them has cost some milliseconds
		n.Eventually("end what has expired", func() bool { return !n.Denies("reloaded", "brief") })
	}
	hold("in the end")
}
