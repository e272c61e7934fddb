package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// pinnedKey has an identity key that does not depend on the secret.
var pinnedKey = testcluster.NodeOptions{Secret: firstSecret, IdentityKey: firstSecret}

// changedSettings are changes of pinnedKey that peers reject, and the setting that the node must name.
var changedSettings = map[string]struct {
	options testcluster.NodeOptions
	setting string
}{
	"label":     {testcluster.NodeOptions{Secret: firstSecret, IdentityKey: firstSecret, Label: "other"}, "cluster.label"},
	"secret":    {testcluster.NodeOptions{Secret: secondSecret, IdentityKey: firstSecret}, "cluster.secret"},
	"no secret": {testcluster.NodeOptions{IdentityKey: firstSecret}, "cluster.secret"},
	"both":      {testcluster.NodeOptions{Secret: secondSecret, IdentityKey: firstSecret, Label: "other"}, "cluster.label and cluster.secret"},
	// This node can read its peers, but they cannot read it.
	"skipped round": {testcluster.NodeOptions{Secret: secondSecret, SecondarySecret: firstSecret, IdentityKey: firstSecret}, "cluster.secret"},
}

// wantRejected checks that n stays unready, gives no customer a fresh quota, and names the setting.
func wantRejected(t *testing.T, n *testcluster.Node, setting string) {
	t.Helper()
	wantNeverReady(t, n)
	if d, err := n.AllowN(t.Context(), "plan", "key-0", rolloutQuota); err == nil && d.Allowed {
		t.Errorf("%s has admitted a whole quota", n.Name())
	}
	wantDiagnosis(t, n.Node, n.Name(), "last used with another "+setting+",", "undo the change", "stop all nodes first")
}

func TestChangedSettingKeepsTheNodeUnready(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, c := range changedSettings {
		t.Run(name, func(t *testing.T) {
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				r.Stop("n3")
				wantRejected(t, r.start("n3", c.options), c.setting)

				// A supervisor's restart does not make the change right, and nor does a silence of the peers.
				r.Stop("n3")
				n3 := r.start("n3", c.options)
				r.Cut([]string{"n3"}, []string{"n1", "n2"})
				wantRejected(t, n3, c.setting)
				r.Heal()

				r.Stop("n3")
				r.start("n3", pinnedKey)
				r.wantWhole()
			})
		})
	}
}

// The first node of a cluster often has no seeds. It asks the members that it knew.
func TestChangedLabelKeepsASeedlessNodeUnready(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{Join: []string{"n1"}}, func(t *testing.T, r *rollout) {
		r.Kill("n1")
		changed := r.options
		changed.Label = "other"
		wantRejected(t, r.start("n1", changed), "cluster.label")

		r.Stop("n1")
		r.start("n1", r.options)
		r.wantWhole()
	})
}

func TestSettingIsChangedWhileAllNodesAreStopped(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, name := range []string{"label", "secret"} {
		c := changedSettings[name]
		t.Run(name, func(t *testing.T) {
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				r.stopAll()
				for _, name := range slices.Backward(rolloutNames) {
					n := r.start(name, c.options)
					r.Await(rolloutPatience, name+" to be ready", func() bool { return n.Readiness().Ready })
				}
				r.wantWhole()

				// The directories have recorded the new value, so the old one is now the mistake.
				time.Sleep(10 * time.Second)
				r.Stop("n3")
				wantRejected(t, r.start("n3", pinnedKey), c.setting)

				r.Stop("n2")
				r.Stop("n1")
				r.start("n1", pinnedKey)
				r.start("n2", pinnedKey)
				r.wantWhole()
			})
		})
	}
}

// Kubernetes stops and starts the pods in no particular order, and may kill them.
func TestLabelIsChangedAfterAllNodesWereKilled(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		for _, name := range rolloutNames {
			r.Kill(name)
		}
		for _, name := range rolloutNames {
			r.start(name, changedSettings["label"].options)
		}
		r.awaitWhole()
		for i := range rolloutCustomers {
			if got := left(t, r.Node("n1").Node, "plan", fmt.Sprint("key-", i)); got != rolloutQuota-rolloutUsed {
				t.Fatalf("customer %d has %d left", i, got)
			}
		}
	})
}

// An operator who means the change can finish it without another restart of the rejected node.
func TestRejectedNodeJoinsOnceItsPeersAreChanged(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
		changed := changedSettings["secret"].options
		r.Stop("n3")
		if n3 := r.start("n3", changed); failedCondition(n3.Node, "setup") == "" {
			t.Fatalf("n3 is not rejected: %+v", n3.Readiness())
		}
		r.Stop("n2")
		r.Stop("n1")
		r.start("n1", changed)
		r.start("n2", changed)
		r.wantWhole()
	})
}

// Each of these nodes is alone, but has no evidence of a mistake.
func TestNodeWithoutEvidenceBecomesReady(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	relabelled := changedSettings["label"].options
	notDurable := []policy.Policy{tokens(1)}
	stranger := testcluster.NodeOptions{Label: "stranger", Join: []string{}, Policies: notDurable}
	for name, start := range map[string]func(r *rollout) *testcluster.Node{
		"cut off": func(r *rollout) *testcluster.Node {
			r.Cut([]string{"n3"}, []string{"n1", "n2"})
			return r.start("n3", relabelled)
		},
		"no disk": func(r *rollout) *testcluster.Node {
			return r.Start("n3", testcluster.NodeOptions{Label: "other", Join: rolloutNames, Policies: notDurable})
		},
		"strangers at the peers' addresses": func(r *rollout) *testcluster.Node {
			for _, name := range []string{"n1", "n2"} {
				r.Kill(name)
				r.Start(name, stranger)
			}
			return r.start("n3", relabelled)
		},
		"unchanged, among changed peers": func(r *rollout) *testcluster.Node {
			r.Kill("n1")
			r.Kill("n2")
			r.start("n1", changedSettings["secret"].options)
			return r.start("n3", pinnedKey)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, pinnedKey, func(t *testing.T, r *rollout) {
				r.Stop("n3")
				n3 := start(r)
				within := readinessBound // a disk names the missing members, so the node waits for them
				if name == "no disk" {
					within = rolloutPatience
				}
				r.Await(within, "n3 to be ready", func() bool { return n3.Readiness().Ready })
				for _, m := range n3.Members() {
					if m.ID != "n3" && m.Reachable {
						t.Errorf("n3 is not alone, but reaches %s", m.ID)
					}
				}
			})
		})
	}
}
