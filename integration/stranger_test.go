package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// resetEverything runs reset --all on both policies.
func resetEverything(t *testing.T, n *testcluster.Node) {
	t.Helper()
	testkit.Must(t, n.ResetPolicy("plan"), n.ResetPolicy("login"))
}

func TestAStrangersResetClearsOnlyItsOwnCounts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		strangers []string
		// wasReset is set if the cluster has had a reset of its own.
		wasReset bool
	}{
		"one node":                  {strangers: []string{"test1"}},
		"a cluster with a reset":    {strangers: []string{"test1"}, wasReset: true},
		"two nodes that are joined": {strangers: []string{"test1", "test2"}},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "one node" {
				testkit.FullOnly(t)
			}
			withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
				if c.wasReset {
					resetEverything(t, r.Node("n1"))
					spendBeforeRollout(t, r.Node("n1").Node)
				}
				app := r.Start("app", testcluster.NodeOptions{Role: cluster.RoleClient})
				_, err := app.AllowN(t.Context(), "plan", "shared", 10)
				testkit.Must(t, err)

				// The strangers find the cluster when a node with seeds in both starts.
				for _, name := range c.strangers {
					r.dirs[name] = t.TempDir()
					r.start(name, testcluster.NodeOptions{Join: []string{"test1"}})
				}
				time.Sleep(2 * time.Second)
				stranger := r.Node("test1")
				_, err = stranger.AllowN(t.Context(), "plan", "shared", 200)
				testkit.Must(t, err)
				resetEverything(t, stranger)
				_, err = stranger.AllowN(t.Context(), "plan", "shared", 3)
				testkit.Must(t, err)
				wantRemaining(t, stranger.Node, "plan", "shared", rolloutQuota-3)

				r.Start("bridge", testcluster.NodeOptions{Role: cluster.RoleClient, Join: []string{"n1", "test1"}})
				r.wantWhole()
				wantRemaining(t, app.Node, "plan", "shared", rolloutQuota-10-3)
				if len(r.log.Lines("level=WARN", "node=test1", "`reset --all` does not apply", "policy=plan")) != 1 {
					t.Error("the stranger has not said what became of its reset")
				}

				for _, name := range c.strangers {
					r.Stop(name)
				}
				r.wantWhole()
			})
		})
	}
}

// The reset is on the stranger's disk when it first meets the cluster, and must not be there afterwards.
func TestAStrangersStoredResetDoesNotApply(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.dirs["test"] = t.TempDir()
		resetEverything(t, r.start("test", testcluster.NodeOptions{Join: []string{}}))
		r.Stop("test")

		for range 2 {
			r.start("test", r.options)
			time.Sleep(4 * time.Second)
			r.wantWhole()
			r.Kill("test")
		}
	})
}

// The others have left before the reset, and have founded a new cluster when the last node returns.
func TestAResetAtTheLastNodeOutlastsARestart(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.Stop("n1")
		r.Stop("n2")
		resetEverything(t, r.Node("n3"))
		r.Stop("n3")

		for _, name := range rolloutNames {
			r.start(name, r.options)
		}
		r.awaitWhole()
		for i := range rolloutCustomers {
			wantRemaining(t, r.Node("n1").Node, "plan", fmt.Sprint("key-", i), rolloutQuota)
		}
	})
}
