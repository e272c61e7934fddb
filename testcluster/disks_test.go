package testcluster_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func withDisks() testcluster.Options {
	p := limited(10)
	p.Limits[0].Durable = true
	return testcluster.Options{Policies: []policy.Policy{p}, Disks: true}
}

func TestDiskIsKeptUntilItIsReplaced(t *testing.T) {
	inBubble(t, withDisks(), func(t *testing.T, c *testcluster.Cluster) {
		ask(t, c.Start("n1", testcluster.NodeOptions{}), "k")
		if d := ask(t, c.Restart("n1"), "k"); d.Remaining != 8 {
			t.Errorf("on the old disk %d remain, want 8", d.Remaining)
		}
		c.Kill("n1")
		c.ReplaceDisk("n1")
		if d := ask(t, c.Restart("n1"), "k"); d.Remaining != 9 {
			t.Errorf("on a new disk %d remain, want 9", d.Remaining)
		}
	})
}

func TestAnotherNameStartsOnAnOldDisk(t *testing.T) {
	inBubble(t, withDisks(), func(t *testing.T, c *testcluster.Cluster) {
		old := c.Start("old", testcluster.NodeOptions{})
		ask(t, old, "k")
		same := testcluster.NodeOptions{DataDir: old.DataDir()}
		if _, err := c.TryStart("new", same); err == nil {
			t.Fatal("a node started on a disk in use")
		}
		c.Kill("old")
		n := c.Start("new", same)
		time.Sleep(15 * time.Second)
		_ = n.Evict("old", true) // needed only if the old name still has a place
		time.Sleep(2 * time.Second)
		if d := ask(t, n, "k"); d.Remaining != 8 {
			t.Errorf("%d remain, want 8", d.Remaining)
		}
	})
}

func TestFreshNameIsNeverReused(t *testing.T) {
	running(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		c.Kill("n2")
		c.Move("n2")
		c.Forget("n2")
		if a, b := c.FreshName(), c.FreshName(); a != "n3" || b != "n4" {
			t.Errorf("got %s and %s, want n3 and n4", a, b)
		}
	})
}

// A node that leaves records that on its disk. A killed one gets no chance to.
func TestKilledNodeWritesNothing(t *testing.T) {
	inBubble(t, withDisks(), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Start("n1", testcluster.NodeOptions{})
		c.Start("n2", testcluster.NodeOptions{})
		synctest.Sleep(10 * time.Second)
		files, _ := filepath.Glob(filepath.Join(n.DataDir(), "murmurate.wal", "*.log"))
		file := files[len(files)-1]
		before, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		c.Kill("n1")
		time.Sleep(time.Minute)
		if after, err := os.ReadFile(file); err != nil || !bytes.Equal(before, after) {
			t.Errorf("the disk changed after the kill (%v)", err)
		}
	})
}
