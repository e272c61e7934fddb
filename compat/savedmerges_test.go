package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// These tests read the entries that matter only when a ledger meets another cluster's, or a backup.

// startApart starts n1 and n2 on their directories, with a network split between them.
func startApart(t *testing.T, dir1, dir2 string) *testcluster.Cluster {
	t.Helper()
	c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
	c.Start("n1", testcluster.NodeOptions{DataDir: dir1, Secret: recordedSecret, Join: []string{}})
	c.Stop("n1") // Cut needs both nodes to have started
	c.Start("n2", testcluster.NodeOptions{DataDir: dir2, Secret: recordedSecret, Join: []string{"n1"}})
	c.Cut([]string{"n1"}, []string{"n2"})
	c.Restart("n1")
	time.Sleep(time.Minute)
	return c
}

func join(c *testcluster.Cluster) {
	c.Heal()
	c.Await(time.Minute, "one cluster", c.Agree)
	time.Sleep(5 * time.Second)
}

// Two nodes each began a cluster, and charged the same keys. The recording has their directories from
// before they met, and from afterwards.
func TestSavedOrigins(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordOrigins)
		return
	}
	for _, file := range recordings(t, "apart.zip") {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(5 * time.Minute) // the ID of a check is still kept
			apart := unzip(t, file)
			c := startApart(t, filepath.Join(apart, "n1"), filepath.Join(apart, "n2"))
			join(c)
			n := c.Node("n1").Node
			wantRemaining(t, n, "plan", "both", 100-30-20)
			wantRemaining(t, n, "plan", "repeated", 100-25)
			wantRemaining(t, n, "plan", "settled", 100-15)
		})
	}

	// n1 has added the usage of n2 already, so a later copy of n2's ledger adds only what is new.
	eachRecording(t, "joined.zip", func(t *testing.T, file string) {
		joined := unzip(t, file)
		apart := unzip(t, filepath.Join(filepath.Dir(file), "apart.zip"))
		c := startApart(t, filepath.Join(joined, "n1"), filepath.Join(apart, "n2"))
		admit(t, c.Node("n2").Node, policy.Request{Policy: "plan", Key: "both", Cost: 4})
		join(c)
		wantRemaining(t, c.Node("n1").Node, "plan", "both", 100-30-20-4)
	})
}

func recordOrigins(t *testing.T) {
	dir := t.TempDir()
	c := startApart(t, filepath.Join(dir, "n1"), filepath.Join(dir, "n2"))
	n1 := c.Node("n1").Node
	n2 := c.Node("n2").Node
	admit(t, n1, policy.Request{Policy: "plan", Key: "both", Cost: 30})
	admit(t, n2, policy.Request{Policy: "plan", Key: "both", Cost: 20})

	repeated := policy.Request{Policy: "plan", Key: "repeated", Cost: 25, ID: "order-0123456789"}
	admit(t, n1, repeated)
	admit(t, n2, repeated)

	// n1 takes a receipt that is later than its own first one for a repeat, and keeps the correction aside.
	admit(t, n1, policy.Request{Policy: "plan", Key: "settled", Cost: 5, Receipt: true})
	time.Sleep(time.Minute)
	receipt := admit(t, n2, policy.Request{Policy: "plan", Key: "settled", Cost: 2, Receipt: true}).Receipt
	testkit.Value(n1.Settle(t.Context(), receipt, 10))
	wantRemaining(t, n1, "plan", "settled", 100-5)

	synctest.Sleep(5 * time.Second)
	recordDirectory(t, dir, "apart.zip")

	join(c)
	c.Stop("n2")
	c.Stop("n1")
	recordDirectory(t, dir, "joined.zip")
}

// A backup has a check that was voided right afterwards, because its answer was lost.
func TestSavedVoids(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, dir string) *testcluster.Cluster {
		c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
		startNodes(c, dir, nodeNames[:1])
		return c
	}
	if *recordDir != "" {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			recordVoid(t, start(t, dir), dir)
		})
		return
	}
	eachRecording(t, "voided.zip", func(t *testing.T, file string) {
		dir := unzip(t, file)
		backup := filepath.Join(dir, "backup")

		withoutTombstone := start(t, t.TempDir()).Node("n1").Node
		restore(t, withoutTombstone, backup)
		wantRemaining(t, withoutTombstone, "plan", "k", 100-5-30)

		n := start(t, dir).Node("n1").Node
		restore(t, n, backup)
		wantRemaining(t, n, "plan", "k", 100-5)
	})
}

func recordVoid(t *testing.T, c *testcluster.Cluster, dir string) {
	owner := c.Node("n1").Node
	sender := c.Start("sender", testcluster.NodeOptions{Role: cluster.RoleClient, Secret: recordedSecret})
	time.Sleep(5 * time.Second)
	admit(t, sender.Node, policy.Request{Policy: "plan", Key: "k", Cost: 5})

	c.CutOneWay([]string{"n1"}, []string{"sender"})
	var checking sync.WaitGroup
	checking.Go(func() {
		d, err := sender.Check(t.Context(), policy.Request{Policy: "plan", Key: "k", Cost: 30})
		if d.Allowed {
			t.Errorf("a check without an answer was admitted: %+v, %v", d, err)
		}
	})
	c.Await(time.Second, "the charge", func() bool {
		return testkit.Value(owner.Peek(t.Context(), "plan", "k")).Remaining == 100-5-30
	})
	var backup bytes.Buffer
	testkit.Value(owner.Backup(t.Context(), &backup))
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "backup"), backup.Bytes(), 0o644))
	checking.Wait()

	c.Heal()
	time.Sleep(15 * time.Second)
	wantRemaining(t, owner, "plan", "k", 100-5)
	synctest.Wait()
	recordDirectory(t, dir, "voided.zip")
}
