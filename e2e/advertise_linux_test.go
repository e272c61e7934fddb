package e2e

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Containers get their addresses at run time, so all nodes have the same settings.
func TestAdvertiseAuto(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	b := newBridge(t, 2)
	f := newFleet(t, 2, func(name string) setup {
		return b.on(name, setup{
			env:  []string{"MURMURATE_CLUSTER_ADVERTISE=auto"},
			args: []string{"--gossip", "0.0.0.0:7381", "--peer", "0.0.0.0:7382"},
		})
	})
	for _, n := range f.nodes {
		if want := address(n.name) + ":7381"; n.gossip != want {
			t.Errorf("%s advertises %s, want %s", n.name, n.gossip, want)
		}
	}
}
