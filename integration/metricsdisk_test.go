//go:build linux && (amd64 || arm64)

package integration

import (
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
)

func TestMetricsOfAFailingDisk(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		node, m := startObserved(t, murmurate.Options{DataDir: t.TempDir(), Policies: policies(t, diskRules(10)...)})
		scrape(t, m).want(t, samples{"disk_failing": 0, "disk_errors_total": 0})

		diskfault.Set(func(diskfault.Op) syscall.Errno { return syscall.ENOSPC })
		if _, err := node.Allow(t.Context(), "plan", "k"); err == nil {
			t.Fatal("a full disk has stored a counter")
		}
		if s := scrape(t, m); s["disk_failing"] != 1 || s["disk_errors_total"] == 0 {
			t.Errorf("failing %v, errors %v", s["disk_failing"], s["disk_errors_total"])
		}

		diskfault.Set(nil)
		testkit.Eventually(t, "the disk to work again", func() bool { _, err := node.Allow(t.Context(), "plan", "k"); return err == nil })
		if s := scrape(t, m); s["disk_failing"] != 0 || s["disk_errors_total"] == 0 {
			t.Errorf("afterwards: failing %v, errors %v", s["disk_failing"], s["disk_errors_total"])
		}
	})
}

func TestMetricsOfAnotherIdentityKey(t *testing.T) {
	t.Parallel()
	o := murmurate.Options{DataDir: t.TempDir(), Policies: policies(t, diskRules(10)...)}
	node, _ := startObserved(t, o)
	if _, err := node.Allow(t.Context(), "plan", "k"); err != nil {
		t.Fatal(err)
	}
	if err := node.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	keyedRuns{t, o.DataDir}.strand(time.Now().Add(time.Hour)) // otherwise the node would refuse to start
	o.IdentityKey = "0123456789abcdef0123456789abcdef"
	_, m := startObserved(t, o)
	scrape(t, m).want(t, samples{"disk_failing": 1, "disk_errors_total": 0})
}
