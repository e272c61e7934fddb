package integration

import (
	"os"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

func TestCopyOfARunningNodeStaysUnready(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.dirs["n4"] = t.TempDir()
		testkit.Must(t, os.CopyFS(r.dirs["n4"], os.DirFS(r.dirs["n3"])))
		n4 := r.start("n4", r.options)
		wantNeverReady(t, n4)
		wantDiagnosis(t, r.Node("n1").Node, "n4", "runs on a copy of the data directory of n3", "empty directory")
		for _, name := range rolloutNames {
			n := r.Node(name)
			if !n.Readiness().Ready {
				t.Errorf("%s is not ready: %+v", name, n.Readiness())
			}
			wantUsageKept(t, n.Node)
		}

		r.Cut([]string{"n4"}, []string{"n3"})
		wantNeverReady(t, n4)
		r.Heal()

		r.Stop("n4")
		r.dirs["n4"] = t.TempDir()
		r.start("n4", r.options)
		r.wantWhole()
	})
}

func TestRenamedNodeIsNoCopy(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, end := range map[string]func(*testcluster.Cluster, string){
		"killed":      (*testcluster.Cluster).Kill,
		"powered off": (*testcluster.Cluster).PowerOff,
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
				end(r.Cluster, "n3")
				r.dirs["n4"] = r.dirs["n3"]
				n4 := r.start("n4", r.options)
				if !slices.ContainsFunc(n4.Members(), func(m cluster.MemberStatus) bool { return m.ID == "n3" }) {
					t.Fatalf("the old name is no longer listed: %+v", n4.Members())
				}
				r.Await(rolloutPatience, "n4 to be ready", func() bool { return n4.Readiness().Ready })
				r.wantWhole()
			})
		})
	}
}
