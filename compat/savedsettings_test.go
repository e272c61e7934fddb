package compat

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// These tests read the records of data format 6, which say how a node was configured and whom it knew.

const (
	otherSecret = "another secret than the recorded one"

	// protectedPlan has a tier that is unlimited already, and one with a counter of its own.
	protectedPlan = `policies:
  - name: plan
    protect: true
    limits: [{name: month, algorithm: quota, rate: 100/month}]
    tiers:
      by: "attr:plan"
      sets:
        - {name: staff, unlimited: true}
        - {name: pro, limits: [{name: month, algorithm: quota, rate: 500/month}]}
        - {name: annual, limits: [{name: month, algorithm: quota, rate: 9000/year}]}
`
)

func parsePolicies(t *testing.T, text string) []policy.Policy {
	t.Helper()
	file := filepath.Join(t.TempDir(), "policies.yaml")
	testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	settings := testkit.Value(config.Load(config.Source{File: file, Flags: map[string]any{"node.data_dir": t.TempDir()}}))
	return testkit.Value(settings.PolicySet()).Policies()
}

// rememberingCluster has the nodes of nodeNames on the directories in dir. Their only seed is another node,
// which has left the cluster.
type rememberingCluster struct {
	*testcluster.Cluster
	dir string
}

func newRememberingCluster(t *testing.T, dir string) rememberingCluster {
	c := rememberingCluster{testcluster.New(t, testcluster.Options{Policies: parsePolicies(t, protectedPlan)}), dir}

	// Addresses are given out in the order of first use, and must be those of the recording.
	for _, name := range append([]string{"seed"}, nodeNames...) {
		c.startEmpty(t, name)
		c.Stop(name)
	}
	return c
}

// startEmpty starts a node on a new directory, without seeds.
func (c rememberingCluster) startEmpty(t *testing.T, name string) {
	c.Start(name, testcluster.NodeOptions{DataDir: t.TempDir(), Secret: recordedSecret, Join: []string{}})
}

// options returns those with which the node was recorded.
func (c rememberingCluster) options(name string) testcluster.NodeOptions {
	return testcluster.NodeOptions{DataDir: filepath.Join(c.dir, name), Secret: recordedSecret, Join: []string{"seed"}}
}

// startTogether starts nodes as they were recorded, and waits until they have found each other.
func (c rememberingCluster) startTogether(names ...string) {
	for _, name := range names {
		c.Start(name, c.options(name))
	}
	c.Await(time.Minute, "the nodes to agree", func() bool { return c.Agree() && c.Connected() })
	time.Sleep(5 * time.Second)
}

func (c rememberingCluster) wantUsage(t *testing.T) {
	t.Helper()
	for _, n := range c.Nodes() {
		for i := range int64(customers) {
			wantRemaining(t, n.Node, "plan", fmt.Sprint("customer-", i), 100-(i+1))
		}
	}
}

// startUsedCluster starts a rememberingCluster on new directories, with the usage that wantUsage expects.
func startUsedCluster(t *testing.T) rememberingCluster {
	c := newRememberingCluster(t, t.TempDir())
	c.startEmpty(t, "seed")
	c.startTogether(nodeNames...)
	c.Stop("seed")
	for i := range int64(customers) {
		admit(t, c.Node("n1").Node, policy.Request{Policy: "plan", Key: fmt.Sprint("customer-", i), Cost: i + 1})
	}
	synctest.Sleep(time.Minute)
	return c
}

func recordSettings(t *testing.T) {
	c := startUsedCluster(t)
	recordDirectory(t, c.dir, "settings-crashed.zip")

	for _, name := range nodeNames {
		c.Stop(name)
	}
	recordDirectory(t, c.dir, "settings-stopped.zip")
}

// The seed is gone, so only the recorded addresses lead the nodes to each other.
func TestSavedMembers(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordSettings)
		return
	}
	eachRecording(t, "settings-crashed.zip", func(t *testing.T, file string) {
		c := newRememberingCluster(t, unzip(t, file))
		c.startTogether(nodeNames...)
		c.wantUsage(t)
	})
}

// The peers reject a node whose label or secret differs from the recorded one, and the node says which it is.
func TestSavedClusterSettings(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	if *recordDir != "" {
		t.Skip("TestSavedMembers records the data")
	}
	for setting, change := range map[string]func(*testcluster.NodeOptions){
		"cluster.label": func(o *testcluster.NodeOptions) { o.Label = "other" },
		"cluster.secret": func(o *testcluster.NodeOptions) {
			o.IdentityKey = o.Secret
			o.Secret = otherSecret
		},
	} {
		t.Run(setting, func(t *testing.T) {
			eachRecording(t, "settings-crashed.zip", func(t *testing.T, file string) {
				c := newRememberingCluster(t, unzip(t, file))
				c.Start("n1", c.options("n1"))
				c.Start("n2", c.options("n2"))
				changed := c.options("n3")
				change(&changed)
				n := c.Start("n3", changed)
				time.Sleep(time.Minute)

				readiness := n.Readiness()
				namesSetting := strings.Contains(fmt.Sprint(readiness.Conditions), "last used with another "+setting+",")
				if readiness.Ready || !namesSetting {
					t.Errorf("want an unready node that names only %s, got %+v", setting, readiness)
				}
			})
		})
	}
}

// Node n3 was rejected, because it had another label by mistake. Then all nodes crashed. With its label
// back, n3 must be the member that it was, because n2 has no majority without it.
func TestSavedRejectedLabel(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordRejectedLabel)
		return
	}
	eachRecording(t, "rejected-label.zip", func(t *testing.T, file string) {
		c := newRememberingCluster(t, unzip(t, file))
		c.Start("n2", c.options("n2"))
		c.Start("n3", c.options("n3"))
		time.Sleep(time.Minute)
		c.wantUsage(t)
	})
}

func recordRejectedLabel(t *testing.T) {
	c := startUsedCluster(t)
	c.Kill("n1") // so that the others cannot remove n3
	c.Kill("n3")
	mistaken := c.options("n3")
	mistaken.Label = "other"
	n := c.Start("n3", mistaken)
	synctest.Sleep(time.Minute)
	if n.Readiness().Ready {
		t.Fatal("n3 was not rejected")
	}
	recordDirectory(t, c.dir, "rejected-label.zip")
}

// The nodes stopped in turn, so n1 has handed off all its counts, and n3 has them.
func TestSavedProtection(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		t.Skip("TestSavedMembers records the data")
	}
	eachRecording(t, "settings-stopped.zip", func(t *testing.T, file string) {
		c := newRememberingCluster(t, unzip(t, file))

		otherKey := c.options("n1")
		otherKey.Secret = otherSecret
		_, err := c.TryStart("n1", otherKey)
		wantOtherKeyRefused(t, err)

		for edit, replacer := range map[string]*strings.Replacer{
			"a renamed policy":    strings.NewReplacer("name: plan", "name: other"),
			"an unlimited tier":   strings.NewReplacer("limits: [{name: month, algorithm: quota, rate: 500/month}]", "unlimited: true"),
			"a tier's new period": strings.NewReplacer("9000/year", "9000/quarter"),
		} {
			edited := c.options("n3")
			edited.Policies = parsePolicies(t, replacer.Replace(protectedPlan))
			if _, err := c.TryStart("n3", edited); !errors.Is(err, policy.ErrProtected) {
				t.Fatalf("a start with %s: %v, want ErrProtected", edit, err)
			}
		}

		// The node that stopped last may have forgotten the others, but they know its address.
		c.startTogether("n3", "n2", "n1")
		c.wantUsage(t)
	})
}

func wantOtherKeyRefused(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "another identity key") {
		t.Fatalf("a start with another identity key: %v, want a refusal", err)
	}
}

// A directory has run with recordedSecret, and then by mistake with otherSecret. It opens with either,
// and with no third.
func TestSavedSecondIdentityKey(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, dir, secret string) (*testcluster.Cluster, error) {
		c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
		_, err := c.TryStart("n1", testcluster.NodeOptions{DataDir: dir, Secret: secret})
		time.Sleep(5 * time.Second)
		return c, err
	}
	costs := map[string]int64{recordedSecret: 30, otherSecret: 4}

	if *recordDir != "" {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			for _, secret := range []string{recordedSecret, otherSecret} {
				c := testkit.Value(start(t, dir, secret))
				admit(t, c.Node("n1").Node, policy.Request{Policy: "plan", Key: "k", Cost: costs[secret]})
				c.Stop("n1")
				if secret == recordedSecret {
					strand(t, dir)
				}
			}
			recordDirectory(t, dir, "two-keys.zip")
		})
		return
	}
	eachRecording(t, "two-keys.zip", func(t *testing.T, file string) {
		_, err := start(t, unzip(t, file), "a third secret, which is new")
		wantOtherKeyRefused(t, err)
		for secret, used := range costs {
			c := testkit.Value(start(t, unzip(t, file), secret))
			wantRemaining(t, c.Node("n1").Node, "plan", "k", 100-used)
		}
	})
}

// strand edits the identity record as release 0.5 did when it started with another key. Later releases
// refuse such a start.
func strand(t *testing.T, dir string) {
	t.Helper()
	j := testkit.Value(store.Open(dir, nil))
	bucket := j.Bucket(store.Identity)
	record := bytes.TrimSuffix(testkit.Value(bucket.All())["key"], []byte("}"))
	record = fmt.Appendf(record, `,"stranded":{"quotas_end":%d,"override":0}}`, time.Now().AddDate(0, 1, 0).UnixNano())
	testkit.Must(t, bucket.Put(map[string][]byte{"key": record}))
	testkit.Must(t, j.Close())
}
