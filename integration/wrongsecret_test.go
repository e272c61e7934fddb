package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestNewNodeWithTheWrongSecretIsNotReady(t *testing.T) {
	t.Parallel()
	for name, wrong := range map[string]testcluster.NodeOptions{
		"another secret":       {Secret: secondSecret},
		"no secret":            {},
		"another identity key": {Secret: firstSecret, IdentityKey: secondSecret},
		"a client":             {Secret: secondSecret, Role: "client"},
		"an empty directory":   {Secret: secondSecret, DataDir: t.TempDir()},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, 0, func(t *testing.T, c *testcluster.Cluster) {
				c.Start("n1", testcluster.NodeOptions{Secret: firstSecret})
				wantNeverReady(t, c.Start("n2", wrong))
				n2 := c.Restart("n2")
				wantNeverReady(t, n2)
				wantDiagnosis(t, n2.Node, "n2", "10.0.0.1:7381", "the same cluster.secret")

				c.Stop("n2")
				n2 = c.Start("n2", testcluster.NodeOptions{Secret: firstSecret, Role: wrong.Role, DataDir: wrong.DataDir})
				c.Await(rolloutPatience, "the corrected node to be ready", func() bool { return n2.Readiness().Ready })
			}, dailyPolicy()...)
		})
	}
}

// A Deployment starts several new pods at once. They must not take each other for the cluster.
func TestNewPodsWithTheWrongSecretDoNotAcceptEachOther(t *testing.T) {
	testkit.FullOnly(t)
	inNamespace(t, 1, dailyPolicy(), func(t *testing.T, ns *namespace) {
		ns.options.Secret = firstSecret
		old := ns.install("a", "b", "c")
		ns.options.Secret = secondSecret
		ns.createWithin(0, "d", "e")
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			if ready := len(ns.ready()); ready != len(old) {
				t.Fatalf("%d pods are ready", ready)
			}
		}

		// The operator has meant the change.
		for _, p := range old {
			p.stop()
		}
		ns.awaitReady(2, readinessBound, noProbe)
	})
}

func TestNodeWithTheWrongSecretDoesNotHoldUpAFirstStart(t *testing.T) {
	inNamespace(t, 1, dailyPolicy(), func(t *testing.T, ns *namespace) {
		ns.options.Join = []string{"10.244.0.1", "10.244.0.2", "10.244.0.3"}
		ns.options.Secret = secondSecret
		ns.create("wrong")
		ns.options.Secret = firstSecret
		ns.create("a")
		ns.create("b")
		time.Sleep(rolloutPatience)
		for _, p := range ns.running() {
			if r := p.Readiness(); r.Ready != (p.name != "wrong") {
				t.Errorf("%s: %+v", p.name, r)
			}
		}
		ns.awaitReady(2, 0, noProbe)
	})
}

// Two of the five nodes store the one counter. The other three are a majority.
func TestAllNodesRefuseANewSecretAfterACrash(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	quota := sharedQuotaPolicy()
	for name, tc := range map[string]struct {
		// first are the policies of n0, and others those of the other nodes.
		first, others []policy.Policy
		refuses       bool
	}{
		"a quota":             {quota, quota, true},
		"a quota at one node": {quota, dailyPolicy(), true},
		"no quota":            {dailyPolicy(), dailyPolicy(), false},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.RunWith(t, 0, testcluster.Options{Policies: tc.others}, func(t *testing.T, c *testcluster.Cluster) {
				dirs := make(map[string]string)
				for i := range 5 {
					name := fmt.Sprint("n", i)
					dirs[name] = t.TempDir()
					o := testcluster.NodeOptions{DataDir: dirs[name], Secret: firstSecret}
					if i == 0 {
						o.Policies = tc.first
					}
					c.Start(name, o)
				}
				awaitOneCluster(c)
				if d, err := c.Node("n0").Allow(t.Context(), "small", "all"); !d.Allowed {
					t.Fatalf("%+v, %v", d, err)
				}
				time.Sleep(time.Second)
				nodes := c.Nodes()
				for _, n := range nodes {
					c.PowerOff(n.Name())
				}

				for _, n := range nodes {
					_, err := c.TryStart(n.Name(), testcluster.NodeOptions{DataDir: dirs[n.Name()], Secret: secondSecret})
					if tc.refuses {
						wantRefusal(t, err, "cluster.identity_key")
					} else if err != nil {
						t.Error(err)
					}
				}
			})
		})
	}
}
