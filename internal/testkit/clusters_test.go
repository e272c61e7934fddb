//go:build linux && (amd64 || arm64)

package testkit_test

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestClustersSyncUnlessThereIsNoFolderInMemory(t *testing.T) {
	if race.Enabled {
		t.Skip("TuneForClusters does nothing under the race detector")
	}
	diskfault.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			inMemory, chosen string
			wantSyncs        bool
		}{
			"a folder in memory":    {inMemory: t.TempDir(), wantSyncs: true},
			"no folder in memory":   {},
			"GOTMPDIR names a disk": {chosen: t.TempDir(), wantSyncs: true},
		} {
			t.Run(name, func(t *testing.T) {
				t.Setenv("GOTMPDIR", c.chosen)
				testkit.AvoidDiskWaits(c.inMemory)
				defer safefile.SkipSyncsForTests(false)

				if syncs := countSyncsOfARestart(t); (syncs > 0) != c.wantSyncs {
					t.Errorf("the cluster made %d syncs", syncs)
				}
			})
		}
	})
}

// countSyncsOfARestart checks that a quota survives a stop and a kill, and returns the number of
// syncs that the kernel saw.
func countSyncsOfARestart(t *testing.T) int64 {
	var syncs atomic.Int64
	diskfault.Set(func(op diskfault.Op) syscall.Errno {
		if op.Kind == "sync" {
			syncs.Add(1)
		}
		return 0
	})

	quota := limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: 24 * time.Hour, Durable: true}
	plan := policy.Policy{Name: "plan", Limits: []limiter.Limit{quota}}
	testcluster.RunWith(t, 1, testcluster.Options{Disks: true, Policies: []policy.Policy{plan}}, func(t *testing.T, c *testcluster.Cluster) {
		spend := func(wantLeft int64) {
			c.Await(time.Minute, "the node to be ready", c.Agree)
			if d, err := c.Node("n1").Allow(t.Context(), "plan", "customer"); err != nil || d.Remaining != wantLeft {
				t.Fatalf("%d left, want %d: %v", d.Remaining, wantLeft, err)
			}
		}
		spend(9)
		c.Stop("n1")
		c.Restart("n1")
		spend(8)
		c.Kill("n1")
		c.Restart("n1")
		spend(7)
	})
	return syncs.Load()
}
