package faults

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// startPlanned starts a cluster with the policy planned, whose nodes keep their addresses and disks.
func startPlanned(t *testing.T, size int) *harness.Cluster {
	t.Helper()
	return harness.StartCluster(t, harness.ClusterOptions{Size: size, Config: planned, Disks: true, KeepAddresses: true})
}

// Three nodes are backed up under load, and restored into one and into five under load.
// All of those are killed as soon as the restore has succeeded.
func TestBackupAndRestore(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const keys = 200
	file := filepath.Join(t.TempDir(), "quotas.backup")
	source := startPlanned(t, 3)
	for i := range keys {
		body := fmt.Sprintf(`{"policy":"plan","key":"k%d","cost":%d}`, i, i+1)
		testkit.Eventually(t, "a quota to be decided", func() bool { _, err := harness.Check(source.Nodes[i%3].HTTP, body); return err == nil })
	}
	before := make([]int64, keys)
	for i := range before {
		before[i] = used(source.Nodes[0], fmt.Sprint("k", i))
	}
	harness.Administer(source.Nodes[2], new(any), "override", "set", "intruder", "--policy", "plan", "--blocked")
	var busy spent
	stop := busy.spend(t, source.Nodes, "busy")
	testkit.Eventually(t, "load", func() bool { return busy.admitted.Load() > 0 })
	least := busy.admitted.Load()
	var made murmurate.BackupSummary
	harness.Administer(source.Nodes[0], &made, "backup", file)
	stop()
	if made.Nodes != 3 || made.Quotas != keys+1 || made.Overrides != 1 {
		t.Fatalf("the backup has %+v", made)
	}
	source.KillAll()

	for _, size := range []int{1, 5} {
		target := startPlanned(t, size)
		var since spent
		stop := since.spend(t, target.Nodes, "new")
		var report murmurate.RestoreReport
		harness.Administer(target.Nodes[size-1], &report, "restore", file)
		names := target.KillAll()
		stop()
		if report.Quotas.Restored+report.Quotas.Kept != made.Quotas || report.Overrides.Restored != 1 {
			t.Errorf("%d nodes: %+v", size, report)
		}
		target.StartAll(names...)
		n := target.Nodes[0]
		for i, want := range before {
			if got := used(n, fmt.Sprint("k", i)); got != want || got <= int64(i) {
				t.Errorf("%d nodes: k%d has used %d, want %d", size, i, got, want)
			}
		}
		if got, most := used(n, "busy"), busy.admitted.Load()+busy.unsure.Load(); got < least || got > most {
			t.Errorf("%d nodes: the key that was busy during the backup has used %d, want %d to %d", size, got, least, most)
		}
		since.within(t, used(n, "new"), 1)
		if a, _ := harness.Check(n.HTTP, `{"policy":"plan","key":"intruder"}`); a.Status == http.StatusOK || !strings.Contains(string(n.Get("/v1/overrides")), `"blocked":true`) {
			t.Errorf("%d nodes: the blocked key got %+v", size, a)
		}
		target.KillAll()
	}
}
