package acceptance_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var durable = testcluster.Options{Policies: []policy.Policy{quota}, Disks: true}

// Two nodes crash with both copies of some quotas, and return on their disks. A node
// that had died earlier has nothing newer, so nobody waits for its eviction.
func TestQuotasReturnBesideADeadNode(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, durable, func(c *trial) {
		c.Kill("n6")
		time.Sleep(failsOverWithin)
		keys := c.FreshKeys(300) // Spend would require owners, but standbys decide for n6
		got := c.Ask(c.All(), quota, keys, acceptance.Used, 0)
		c.Require(got.Denied == 0 && got.Errors == 0, "beside a dead node, the first calls got %+v, want all admitted", got)
		time.Sleep(time.Second)
		c.Kill("n4")
		c.Kill("n5")
		time.Sleep(failsOverWithin)
		c.Restart("n4")
		c.Restart("n5")
		time.Sleep(2 * time.Second)
		c.RequireCounts(quota, keys, acceptance.Used, "2 s after both have restarted")
	})
}

// A second node is set up with a copy of n3's directory. n3 keeps its place, and says what is wrong.
func TestCopiedDiskDoesNotDisplaceTheOriginal(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, durable, func(c *trial) {
		original := c.Node("n3").DataDir()
		copied := c.t.TempDir()
		c.Stop("n3")
		if err := os.CopyFS(copied, os.DirFS(original)); err != nil {
			c.t.Fatal(err)
		}
		c.Restart("n3")
		keys := c.Spend(quota, 100, acceptance.Used)
		c.Start("n4", testcluster.NodeOptions{DataDir: copied})
		time.Sleep(healsWithin)
		readiness := fmt.Sprint(c.Node("n3").Readiness())
		c.Require(strings.Contains(readiness, "n4 and this node run on copies of one data directory"), "n3's readiness is %s", readiness)

		c.Kill("n4")
		time.Sleep(2 * time.Second)
		c.RequireCounts(quota, keys, acceptance.Used, "2 s after the copy has ended")
	})
}
