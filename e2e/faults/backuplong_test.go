package faults

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	murmuratecluster "github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// multiplyBackup rewrites a backup of one count of the policy plan, so that each of keys has it.
func multiplyBackup(t *testing.T, path string, keys []string) {
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var count limiter.WindowCount
	manifest, _, err := backupfile.Read(bytes.NewReader(content), func(counts []limiter.WindowCount) { count = counts[0] })
	if err != nil {
		t.Fatal(err)
	}
	key, _ := identitykey.Resolve("", "")
	identity, _ := murmuratecluster.NewIdentity(key.Fingerprints)
	counts := make([]backupfile.Entry, len(keys))
	for i, key := range keys {
		counts[i].WindowCount = count
		counts[i].ID.Subject = identity.Subject("plan", key)
	}
	var out bytes.Buffer
	w := backupfile.NewWriter(&out, manifest)
	w.WriteEntries(counts)
	w.Finish()
	if err := os.WriteFile(path, out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// peakMemory is the most that each node has had in RAM, or empty where /proc does not say.
func peakMemory(nodes []*harness.Node) (peaks []string) {
	for _, n := range nodes {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Cmd.Process.Pid))
		if found := regexp.MustCompile(`VmHWM:\s+(\d+)\d{3} kB`).FindSubmatch(status); found != nil {
			peaks = append(peaks, string(found[1])+" MB")
		}
	}
	return peaks
}

// TestLongBackup restores many quotas into three nodes, kills those, and backs them up again.
// It prints how long that takes, and what quota checks see meanwhile.
func TestLongBackup(t *testing.T) {
	harness.Long(t)
	keys := harness.NumberedKeys(given(t, "E2E_COUNTERS"))
	file := filepath.Join(t.TempDir(), "quotas.backup")
	c := startPlanned(t, 3)
	testkit.Eventually(t, "a quota to be decided", func() bool {
		_, err := harness.Check(c.Nodes[0].HTTP, fmt.Sprintf(`{"policy":"plan","key":%q,"cost":777}`, keys[0]))
		return err == nil
	})
	var made murmurate.BackupSummary
	harness.Administer(c.Nodes[0], &made, "backup", file)
	multiplyBackup(t, file, keys)
	want := used(c.Nodes[0], keys[0])

	underLoad := func(name string, work func()) {
		load := &harness.Traffic{PerSecond: 500, Keys: keys[:100], Body: `{"policy":"plan","key":%q}`}
		load.Start(t, c.Nodes...)
		began := time.Now()
		work()
		took := time.Since(began).Round(time.Millisecond)
		fmt.Printf("%s: %v; peak memory %v; %s\n", name, took, peakMemory(c.Nodes), load.Stop().Report(0))
	}
	underLoad("idle", func() { time.Sleep(5 * time.Second) })
	var report murmurate.RestoreReport
	underLoad("restore", func() { harness.Administer(c.Nodes[0], &report, "restore", file) })
	names := c.KillAll()
	restarted := time.Now()
	c.StartAll(names...)
	for exec.Command(harness.Program(t), "backup", file, "--server", "http://"+c.Nodes[1].HTTP).Run() != nil { // which retries for 10 s
		if time.Since(restarted) > 5*time.Minute {
			t.Fatal("the cluster has not recovered")
		}
		time.Sleep(time.Second)
	}
	fmt.Printf("recovery and a backup: %v\n", time.Since(restarted).Round(time.Second))
	for i := 100; i < len(keys); i += len(keys) / 500 {
		if got := used(c.Nodes[0], keys[i]); got != want {
			t.Fatalf("%s has used %d, want %d", keys[i], got, want)
		}
	}
	underLoad("idle after a crash", func() { time.Sleep(5 * time.Second) })
	underLoad("backup", func() { harness.Administer(c.Nodes[0], &made, "backup", file) })
	underLoad("repeated restore", func() { harness.Administer(c.Nodes[0], &report, "restore", file) })
	fmt.Printf("%d quotas in %d bytes\n", made.Quotas, made.Bytes)
	if all := int64(len(keys)); made.Quotas != all || report.Quotas.Kept != all {
		t.Errorf("backup: %+v; repeated restore: %+v", made, report)
	}
}
