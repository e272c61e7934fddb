package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate"
	murmuratecluster "github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/backupfile"
	"github.com/murmurate/murmurate/internal/node/identitykey"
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
	counts := make([]limiter.WindowCount, len(keys))
	for i, key := range keys {
		counts[i] = count
		counts[i].ID.Subject = identity.Subject("plan", key)
	}
	var out bytes.Buffer
	w := backupfile.NewWriter(&out, manifest)
	w.Write(counts)
	w.Finish()
	if err := os.WriteFile(path, out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// peakMemory is the most that each node has had in RAM, or empty where /proc does not say.
func peakMemory(nodes []*node) (peaks []string) {
	for _, n := range nodes {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
		if found := regexp.MustCompile(`VmHWM:\s+(\d+)\d{3} kB`).FindSubmatch(status); found != nil {
			peaks = append(peaks, string(found[1])+" MB")
		}
	}
	return peaks
}

// TestLongBackup restores many quotas into three nodes, kills those, and backs them up again.
// It prints how long that takes, and what quota checks see meanwhile.
func TestLongBackup(t *testing.T) {
	long(t)
	keys := numbered(given(t, "E2E_COUNTERS"))
	file := filepath.Join(t.TempDir(), "quotas.backup")
	c := newStoringCluster(t, 3)
	testkit.Eventually(t, "a quota to be decided", func() bool {
		_, err := check(c.nodes[0].http, fmt.Sprintf(`{"policy":"plan","key":%q,"cost":777}`, keys[0]))
		return err == nil
	})
	var made murmurate.BackupSummary
	administer(c.nodes[0], &made, "backup", file)
	multiplyBackup(t, file, keys)
	want := used(c.nodes[0], keys[0])

	underLoad := func(name string, work func()) {
		load := &traffic{perSecond: 500, keys: keys[:100], body: `{"policy":"plan","key":%q}`}
		load.start(t, c.nodes...)
		began := time.Now()
		work()
		took := time.Since(began).Round(time.Millisecond)
		fmt.Printf("%s: %v; peak memory %v; %s\n", name, took, peakMemory(c.nodes), load.end().report(0))
	}
	underLoad("idle", func() { time.Sleep(5 * time.Second) })
	var report murmurate.RestoreReport
	underLoad("restore", func() { administer(c.nodes[0], &report, "restore", file) })
	c.kill()
	restarted := time.Now()
	c.start()
	for exec.Command(program, "backup", file, "--server", "http://"+c.nodes[1].http).Run() != nil { // which retries for 10 s
		if time.Since(restarted) > 5*time.Minute {
			t.Fatal("the cluster has not recovered")
		}
		time.Sleep(time.Second)
	}
	fmt.Printf("recovery and a backup: %v\n", time.Since(restarted).Round(time.Second))
	for i := 100; i < len(keys); i += len(keys) / 500 {
		if got := used(c.nodes[0], keys[i]); got != want {
			t.Fatalf("%s has used %d, want %d", keys[i], got, want)
		}
	}
	underLoad("idle after a crash", func() { time.Sleep(5 * time.Second) })
	underLoad("backup", func() { administer(c.nodes[0], &made, "backup", file) })
	underLoad("repeated restore", func() { administer(c.nodes[0], &report, "restore", file) })
	fmt.Printf("%d quotas in %d bytes\n", made.Quotas, made.Bytes)
	if all := int64(len(keys)); made.Quotas != all || report.Quotas.Kept != all {
		t.Errorf("backup: %+v; repeated restore: %+v", made, report)
	}
}

// TestLongBackupBesideAnOlderNode runs the last commit whose nodes could not answer a backup.
func TestLongBackupBesideAnOlderNode(t *testing.T) {
	long(t)
	dir := t.TempDir()
	script := `git -C .. archive d5df1f0 | tar -x -C "$0" && cd "$0" && go build -buildvcs=false -o older ./cmd/murmurate`
	if out, err := exec.Command("sh", "-c", script, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	file := filepath.Join(dir, "quotas.backup")
	n := start(t, setup{name: "n1"})
	n.await(n.ready, "become ready")
	administer(n, new(any), "backup", file)
	older := start(t, setup{name: "n2", args: []string{"--join", n.gossip}, program: filepath.Join(dir, "older")})
	older.await(older.ready, "become ready")
	n.eventually("see both", func() bool { return n.active() == 2 })
	for _, command := range []string{"backup", "restore"} {
		for _, entry := range []*node{n, older} {
			out, err := exec.Command(program, command, file, "--server", "http://"+entry.http).CombinedOutput()
			if err == nil || !strings.Contains(string(out), "runs a release without backups") {
				t.Errorf("%s at %s: %v: %s", command, entry.name, err, out)
			}
		}
	}
	for _, key := range numbered(50) {
		if a := n.check(fmt.Sprintf(`{"policy":"default","key":%q}`, key)); !a.exact() {
			t.Errorf("afterwards: %+v", a)
		}
	}
	if log := older.said(); strings.Contains(log, "level=ERROR") || strings.Contains(log, "malformed") {
		t.Errorf("the older node logged:\n%s", log)
	}
}
