//go:build linux && (amd64 || arm64)

package integration

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestAllKeysAreServedBesideAFullDisk(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	ordinary := limiter.Limit{Name: "day", Algorithm: limiter.FixedWindow, Count: 10_000, Period: 24 * time.Hour}
	quota := ordinary
	quota.Durable = true
	options := testcluster.Options{Disks: true, Policies: []policy.Policy{named("quota", quota), named("ordinary", ordinary)}}
	diskfault.Test(t, func(t *testing.T) { testcluster.RunWith(t, 3, options, serveBesideAFullDisk) })
}

func serveBesideAFullDisk(t *testing.T, c *testcluster.Cluster) {
	const keys = 12
	var quotaUsed, ordinaryUsed [keys]int64
	checkAll := func() (served bool) {
		served = true
		for _, n := range c.Nodes() {
			for key := range keys {
				spendUnits(t, n.Node, "ordinary", fmt.Sprint(key), 1)
				ordinaryUsed[key]++
				d, err := n.Allow(t.Context(), "quota", fmt.Sprint(key))
				if err == nil && d.Allowed {
					quotaUsed[key]++
				} else {
					served = false
				}
			}
		}
		time.Sleep(200 * time.Millisecond)
		return served
	}
	wantServed := func(forwards bool) {
		t.Helper()
		for range 10 {
			time.Sleep(500 * time.Millisecond)
			if !checkAll() {
				t.Fatal("a quota was refused")
			}
		}
		readiness := c.Node("n1").Readiness()
		if !readiness.Ready || strings.Contains(fmt.Sprint(readiness), "forwards all checks") != forwards {
			t.Errorf("readiness: %+v", readiness)
		}
	}
	checkAll()

	dir := c.Node("n1").DataDir()
	diskfault.Set(func(op diskfault.Op) syscall.Errno {
		path, _ := os.Readlink(op.File)
		if op.Kind == "write" && strings.HasPrefix(path, dir) {
			return syscall.ENOSPC
		}
		return 0
	})
	took := c.Await(10*time.Second, "all keys to be served", checkAll)
	if took > 10*time.Second {
		t.Errorf("all keys were served after %v", took)
	}
	t.Log(took)
	wantServed(true)

	c.Restart("n1")
	wantServed(true)
	c.Stop("n1")
	c.Restart("n1")
	wantServed(true)

	diskfault.Set(nil)
	wantServed(false)
	for key := range keys {
		wantUnits(t, c.Node("n1").Node, "quota", fmt.Sprint(key), 10_000-quotaUsed[key])
		wantUnits(t, c.Node("n1").Node, "ordinary", fmt.Sprint(key), 10_000-ordinaryUsed[key])
	}
}
