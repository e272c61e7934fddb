package deploy

import (
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Containers get their addresses at run time, so all nodes have the same settings.
func TestAdvertiseAuto(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	b := harness.NewBridge(t, 2)
	f := harness.StartCluster(t, harness.ClusterOptions{
		Size: 2,
		Env:  []string{"MURMURATE_CLUSTER_ADVERTISE=auto"},
		Args: []string{"--gossip", "0.0.0.0:7381", "--peer", "0.0.0.0:7382"},
		Each: b.Place,
	})
	for _, n := range f.Nodes {
		if want := harness.HostAddress(n.Name) + ":7381"; n.Gossip != want {
			t.Errorf("%s advertises %s, want %s", n.Name, n.Gossip, want)
		}
	}
}
