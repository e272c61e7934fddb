package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// The volume lists two members that left so long ago that no running node remembers them. It learns from
// the cluster's configuration that they are gone, long before cluster.evict_after.
func TestOldVolumeBringsNoMemberBack(t *testing.T) {
	testkit.FullOnly(t)
	withUnusedRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.Stop("n3")
		r.dirs["n4"] = t.TempDir()
		r.start("n4", testcluster.NodeOptions{})
		for _, name := range []string{"n1", "n2"} {
			r.awaitWhole()
			r.Stop(name)
		}
		time.Sleep(time.Hour + time.Minute)

		r.start("n3", testcluster.NodeOptions{Join: []string{"n4"}})
		listsOthers := func(n *testcluster.Node) bool { return len(n.Members()) != 2 }
		r.Await(rolloutPatience, "the old names to go", func() bool { return !slices.ContainsFunc(r.Nodes(), listsOthers) })
		r.awaitWhole()
	})
}
