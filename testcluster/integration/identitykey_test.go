package integration

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	firstSecret  = "the first secret of the cluster"
	secondSecret = "the second secret of the cluster"
)

// wantKeyWarning checks whether readiness names a wrong identity key and its remedy.
func wantKeyWarning(t *testing.T, n *murmurate.Node, want bool) {
	t.Helper()
	got := false
	for _, c := range n.Readiness().Conditions {
		got = got || (!c.OK && strings.Contains(c.Detail, "another identity key") && strings.Contains(c.Detail, "cluster.identity_key"))
	}
	if got != want {
		t.Errorf("readiness warns of the key: %t, want %t: %+v", got, want, n.Readiness())
	}
}

func TestAnotherIdentityKey(t *testing.T) {
	t.Parallel()
	type options = murmurate.Options
	for name, c := range map[string]struct{ first, wrong, back options }{
		"secret":       {options{Secret: firstSecret}, options{Secret: secondSecret}, options{Secret: secondSecret, IdentityKey: firstSecret}},
		"identity key": {options{IdentityKey: firstSecret}, options{IdentityKey: secondSecret}, options{IdentityKey: firstSecret}},
		"first secret": {options{}, options{Secret: firstSecret}, options{Secret: firstSecret, IdentityKey: "murmurate development identity key"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				take := taker(t)
				run := func(o options, warns bool, steps func(n *murmurate.Node)) {
					t.Helper()
					var log testkit.Log
					o.Alone = true
					o.DataDir = dir
					o.Policies = policies(t, monthly)
					o.Logger = slog.New(slog.NewTextHandler(&log, nil))
					n := start(t, o)
					defer n.Close(t.Context())
					wantKeyWarning(t, n, warns)
					if strings.Contains(log.String(), "cluster.identity_key") != warns || strings.Contains(log.String(), "secret of the") {
						t.Errorf("log: %s", &log)
					}
					steps(n)
				}
				run(c.wrong, false, func(*murmurate.Node) {}) // an empty directory takes any key
				run(c.first, false, func(n *murmurate.Node) {
					take(n, 6, true, 4)
					if _, err := n.SetOverride("plan", "thief", policy.Override{Blocked: true}, 2*january); err != nil {
						t.Fatal(err)
					}
				})
				run(c.wrong, true, func(n *murmurate.Node) { take(n, 1, true, 9) })
				run(c.wrong, true, func(n *murmurate.Node) { take(n, 1, true, 8) })
				run(c.back, false, func(n *murmurate.Node) {
					take(n, 1, true, 3)
					if d, _ := n.Allow(t.Context(), "plan", "thief"); d.Allowed {
						t.Error("the block has lapsed")
					}
				})
				time.Sleep(january)
				run(c.wrong, true, func(*murmurate.Node) {}) // the block is left
				time.Sleep(2 * january)
				run(c.wrong, false, func(n *murmurate.Node) { take(n, 1, true, 9) })
				run(c.first, true, func(*murmurate.Node) {})
			})
		})
	}
}

// A directory without an identity record is recognized by its placement, which
// survives the run with the wrong key.
func TestAnotherIdentityKeyInACluster(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 0, func(t *testing.T, c *testcluster.Cluster) {
		dirs := map[string]string{"n1": t.TempDir(), "n2": t.TempDir()}
		run := func(name, secret string) *murmurate.Node {
			c.Start(name, testcluster.NodeOptions{DataDir: dirs[name], Secret: secret})
			time.Sleep(10 * time.Second)
			return c.Node(name).Node
		}
		run("n1", firstSecret)
		n := run("n2", firstSecret)
		keys := strings.Split("abcdefghijklmnop", "")
		for _, key := range keys {
			if _, err := n.AllowN(t.Context(), "plan", key, 6); err != nil {
				t.Fatal(err)
			}
		}
		c.Kill("n1")
		c.Kill("n2")
		j, err := journal.Open(dirs["n1"], nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := j.Bucket("identity").Put(map[string][]byte{"key": nil}); err != nil {
			t.Fatal(err)
		}
		j.Close()
		for range 2 {
			wantKeyWarning(t, run("n1", secondSecret), true)
			c.Stop("n1")
		}
		n = run("n1", firstSecret)
		wantKeyWarning(t, n, false)
		for _, key := range keys {
			if d, _ := n.AllowN(t.Context(), "plan", key, 5); d.Allowed {
				t.Errorf("key %s has a new quota while n2 is down", key)
			}
		}
		run("n2", firstSecret)
		for _, key := range keys {
			if got := left(t, n, "plan", key); got != 4 {
				t.Errorf("key %s: %d left, want 4", key, got)
			}
		}
	}, monthly)
}
