//go:build full

package upgrade

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// Nodes of both versions make a backup half way through an upgrade, and each restores the other's.
func TestLongBackupDuringAnUpgrade(t *testing.T) {
	harness.Long(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	u := newUpgrade(t, old, true)
	u.unprobed = true
	u.stop("n3")
	u.start(harness.Program(t), "n3")
	u.settle()

	for _, pair := range [][2]string{{"n3", "n1"}, {"n1", "n3"}} {
		from := u.Node(pair[0])
		to := u.Node(pair[1])
		file := filepath.Join(t.TempDir(), "quotas.backup")
		harness.Administer(from, new(any), "backup", file)
		for _, key := range u.keys {
			harness.Administer(to, new(any), "reset", "--policy", "plan", key)
		}
		var report murmurate.RestoreReport
		harness.Administer(to, &report, "restore", file)
		if report.Quotas.Restored != int64(len(u.keys)) {
			t.Errorf("restoring at %s: %+v", to.Name, report)
		}
		u.checkData("after the restore at " + to.Name)
	}
	u.KillAll()
	u.startTogether(harness.Program(t))
	u.checkData("after a crash")

	backup := exec.Command(old, "backup", filepath.Join(t.TempDir(), "old.backup"), "--server", "http://"+u.Node("n1").HTTP)
	if out, err := backup.CombinedOutput(); err != nil {
		t.Errorf("the released command cannot back up the upgraded cluster: %v: %s", err, out)
	}
}
