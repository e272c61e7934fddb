package integration

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/internal/testkit"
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

// keyedRuns starts lone nodes on one directory.
type keyedRuns struct {
	t   *testing.T
	dir string
}

func (r keyedRuns) options(o murmurate.Options) murmurate.Options {
	o.Alone = true
	o.DataDir = r.dir
	o.Policies = policies(r.t, monthly)
	return o
}

// run starts a node, checks whether it warns of the identity key, and closes it after steps.
func (r keyedRuns) run(o murmurate.Options, warns bool, steps func(n *murmurate.Node)) {
	r.t.Helper()
	var log testkit.Log
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	n := start(r.t, r.options(o))
	defer n.Close(r.t.Context())
	wantKeyWarning(r.t, n, warns)
	if strings.Contains(log.String(), "cluster.identity_key") != warns || strings.Contains(log.String(), "secret of the") {
		r.t.Errorf("log: %s", &log)
	}
	steps(n)
}

func (r keyedRuns) refused(o murmurate.Options) {
	r.t.Helper()
	n, err := murmurate.Start(r.t.Context(), r.options(o))
	if err == nil {
		closeNode(r.t, n)
	}
	wantRefusal(r.t, err, "set cluster.identity_key to")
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
				r := keyedRuns{t, t.TempDir()}
				take := taker(t)
				r.run(c.wrong, false, func(*murmurate.Node) {}) // an empty directory takes any key
				r.run(c.first, false, func(n *murmurate.Node) { take(n, 6, true, 4) })
				r.refused(c.wrong)
				r.run(c.back, false, func(n *murmurate.Node) {
					take(n, 1, true, 3)
					if _, err := n.SetOverride("plan", "thief", policy.Override{Blocked: true}, 2*january); err != nil {
						t.Fatal(err)
					}
				})
				time.Sleep(january)
				r.refused(c.wrong) // the block is left
				r.run(c.back, false, func(n *murmurate.Node) {
					if d, _ := n.Allow(t.Context(), "plan", "thief"); d.Allowed {
						t.Error("the block has lapsed")
					}
					testkit.Must(t, n.ResetPolicy("plan")) // its record is permanent, but needs no key
				})
				time.Sleep(2 * january)
				r.run(c.wrong, false, func(n *murmurate.Node) { take(n, 1, true, 9) })
				r.refused(c.first)
			})
		})
	}
}

// strand edits the identity record as release 0.5 did when it started with another key.
func (r keyedRuns) strand(quotasEnd time.Time) {
	r.t.Helper()
	j := testkit.Value(store.Open(r.dir, nil))
	defer j.Close()
	bucket := j.Bucket(store.Identity)
	record := bytes.TrimSuffix(testkit.Value(bucket.All())["key"], []byte("}"))
	record = fmt.Appendf(record, `,"stranded":{"quotas_end":%d,"override":0}}`, quotasEnd.UnixNano())
	testkit.Must(r.t, bucket.Put(map[string][]byte{"key": record}))
}

func TestDirectoryThatRanWithAnotherKeyOpens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := murmurate.Options{Secret: firstSecret}
		second := murmurate.Options{Secret: secondSecret}
		r := keyedRuns{t, t.TempDir()}
		take := taker(t)
		r.run(first, false, func(n *murmurate.Node) { take(n, 6, true, 4) })
		r.strand(time.Now().Add(january))

		r.run(second, true, func(n *murmurate.Node) {
			take(n, 1, true, 9)
			wantDiagnosis(t, n, n.Name(), "another identity key", "give all nodes the identity key that wrote the data")
		})
		r.refused(murmurate.Options{Secret: "a third secret of the cluster"})
		r.run(second, true, func(n *murmurate.Node) { take(n, 1, true, 8) })
		r.run(first, false, func(n *murmurate.Node) { take(n, 1, true, 3) })

		// Once the stranded counts have expired, the directory belongs to the key in use.
		r.strand(time.Now().Add(january))
		time.Sleep(january)
		r.run(second, false, func(n *murmurate.Node) { take(n, 1, true, 9) })
		r.refused(first)
	})
}

// A directory without an identity record is recognized by its placement.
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
		j, err := store.Open(dirs["n1"], nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := j.Bucket("identity").Put(map[string][]byte{"key": nil}); err != nil {
			t.Fatal(err)
		}
		j.Close()
		for range 2 {
			_, err := c.TryStart("n1", testcluster.NodeOptions{DataDir: dirs["n1"], Secret: secondSecret})
			wantRefusal(t, err, "another identity key (or another cluster.label")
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
