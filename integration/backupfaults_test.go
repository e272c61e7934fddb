package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestIncompleteBackupFails(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, test := range map[string]struct {
		noStandby bool
		fault     func(*testcluster.Cluster)
		want      string
	}{
		"minority":   {false, func(c *testcluster.Cluster) { c.Cut([]string{"n1"}, []string{"n2", "n3"}) }, "majority"},
		"no standby": {true, func(c *testcluster.Cluster) { c.PowerOff("n3") }, "n3 is unreachable"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				o := plans(false)
				o.NoStandby = test.noStandby
				c := startSettled(t, 3, o)
				n := c.Node("n1")
				fillQuotas(t, n)
				good := backUp(t, n)
				test.fault(c)
				var file bytes.Buffer
				if _, err := n.Backup(t.Context(), &file); err == nil || !strings.Contains(err.Error(), test.want) || file.Len() > 0 {
					t.Errorf("backup wrote %d bytes: %v", file.Len(), err)
				}
				if _, err := n.Restore(t.Context(), bytes.NewReader(good), murmurate.RestoreOptions{}); err == nil || !strings.Contains(err.Error(), test.want) {
					t.Errorf("restore: %v", err)
				}
			})
		})
	}
}

// A majority survives, but some partitions have lost both copies.
func TestBackupFailsWhileCountsAreMissing(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startSettled(t, 5, plans(false))
		c.PowerOff("n4")
		c.PowerOff("n5")
		n := c.Node("n1")
		if _, err := n.Backup(t.Context(), io.Discard); err == nil || !strings.Contains(err.Error(), "evict it") {
			t.Errorf("backup: %v", err)
		}
		time.Sleep(10 * time.Second)
		if err := errors.Join(n.Evict("n4", false), n.Evict("n5", false)); err != nil {
			t.Fatal(err)
		}
		backUp(t, n)
	})
}

// disturbances change the owners of a cluster of three without losing a count.
var disturbances = map[string]func(*testcluster.Cluster){
	"crash": func(c *testcluster.Cluster) { c.Kill("n3") },
	"leave": func(c *testcluster.Cluster) { c.Stop("n3") },
	"join":  func(c *testcluster.Cluster) { c.Start("n4", testcluster.NodeOptions{}) },
	"stall": func(c *testcluster.Cluster) { c.Stall("n3", 2*time.Second) },
}

func TestBackupWhileOwnersChange(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, disturb := range disturbances {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			longBackupCase(t, name != "join")
			synctest.Test(t, func(t *testing.T) {
				c := startSettled(t, 3, plans(false))
				n := c.Node("n1")
				fillQuotas(t, n)
				c.Delay(5*time.Millisecond, 0) // a backup then takes more than two seconds
				var backup sync.WaitGroup
				backup.Go(func() {
					if s, err := n.Backup(t.Context(), io.Discard); err != nil || s.Quotas != backupKeys {
						t.Errorf("backup: %+v, %v", s, err)
					}
				})
				time.Sleep(200 * time.Millisecond)
				disturb(c)
				backup.Wait()
			})
		})
	}
}

// manyQuotas returns a backup in which count keys have used 7 units each.
func manyQuotas(t *testing.T, count int) []byte {
	n := testcluster.New(t, plans(false)).Start("n1", testcluster.NodeOptions{})
	for i := range count {
		spendQuota(t, n, "plan", fmt.Sprint("k", i), 7)
	}
	return backUp(t, n)
}

func TestRestoreWhileOwnersChange(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const count = 4200
	for name, disturb := range disturbances {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			longBackupCase(t, name != "crash")
			synctest.Test(t, func(t *testing.T) {
				file := manyQuotas(t, count)
				c := startSettled(t, 3, plans(true))
				c.Delay(5*time.Millisecond, 0)
				n := c.Node("n1")
				begun := make(chan struct{})
				begin := sync.OnceFunc(func() { close(begun) })
				var running sync.WaitGroup
				running.Go(func() {
					defer begin()
					report, err := n.Restore(t.Context(), bytes.NewReader(file), murmurate.RestoreOptions{Progress: func(int64, int64) {
						begin()
						time.Sleep(100 * time.Millisecond)
					}})
					if q := report.Quotas; err != nil || q.Restored+q.Kept != count {
						t.Errorf("restore: %+v, %v", report, err)
					}
				})
				<-begun
				time.Sleep(110 * time.Millisecond) // the second batch is on its way
				disturb(c)
				running.Wait()
				c.Delay(0, 0)
				crashAll(c)
				time.Sleep(5 * time.Second)
				for i := range count {
					wantUsed(t, c.Node("n2"), "plan", fmt.Sprint("k", i), 7)
				}
			})
		})
	}
}

func TestInterruptedRestoreCanBeRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 2100
		file := manyQuotas(t, count)
		n := startSettled(t, 2, plans(false)).Node("n1")
		ctx, interrupt := context.WithCancel(t.Context())
		first, err := n.Restore(ctx, bytes.NewReader(file), murmurate.RestoreOptions{Progress: func(int64, int64) { interrupt() }})
		if done := first.Quotas.Restored; !errors.Is(err, context.Canceled) || done == 0 || done == count {
			t.Fatalf("the interrupted restore: %+v, %v", first, err)
		}
		wantTally(t, "quotas", restore(t, n, file).Quotas, count-first.Quotas.Restored, first.Quotas.Restored, 0)
	})
}

// Token loans and cached denials must not hide a restored count.
func TestRestoreAppliesToHotKeys(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := plans(false)
		bucket := limiter.Limit{Name: "burst", Algorithm: limiter.TokenBucket, Count: 100_000, Period: time.Second}
		o.Policies[0].Limits = append(o.Policies[0].Limits, bucket)
		c := startSettled(t, 3, o)
		spendQuota(t, c.Node("n1"), "plan", "full", backupLimit)
		spendQuota(t, c.Node("n1"), "plan", "partner", backupLimit)
		setOverride(t, c.Node("n1"), planKey("partner"), policy.Override{Unlimited: true}, 0)
		file := backUp(t, c.Node("n1"))
		_, err1 := resetByName(t.Context(), c.Node("n1"), "plan", "full")
		_, err2 := c.Node("n1").RemoveOverride("plan", "partner")
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		expect := func(key string, allowed bool) {
			t.Helper()
			for _, n := range c.Nodes() {
				for range 50 {
					if d, err := n.Allow(t.Context(), "plan", key); err != nil || d.Allowed != allowed {
						t.Fatalf("%s at %s: %+v, %v", key, n.Name(), d, err)
					}
				}
			}
		}
		expect("full", true)
		expect("partner", false)
		restore(t, c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient}), file)
		expect("full", false)
		expect("partner", true)
	})
}
