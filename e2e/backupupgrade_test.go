//go:build full

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate"
)

// Nodes of both versions make a backup half way through an upgrade, and each restores the other's.
func TestLongBackupDuringAnUpgrade(t *testing.T) {
	long(t)
	old := buildCommit(t, lastRelease)
	u := newUpgrade(t, old, true)
	u.unprobed = true
	u.stop("n3")
	u.start(program, "n3")
	u.agree()

	for _, pair := range [][2]string{{"n3", "n1"}, {"n1", "n3"}} {
		from := u.nodes[pair[0]]
		to := u.nodes[pair[1]]
		file := filepath.Join(t.TempDir(), "quotas.backup")
		administer(from, new(any), "backup", file)
		for _, key := range u.keys {
			administer(to, new(any), "reset", "--policy", "plan", key)
		}
		var report murmurate.RestoreReport
		administer(to, &report, "restore", file)
		if report.Quotas.Restored != int64(len(u.keys)) {
			t.Errorf("restoring at %s: %+v", to.name, report)
		}
		u.checkData("after the restore at " + to.name)
	}
	u.kill()
	u.startTogether(program)
	u.checkData("after a crash")

	backup := exec.Command(old, "backup", filepath.Join(t.TempDir(), "old.backup"), "--server", "http://"+u.nodes["n1"].http)
	if out, err := backup.CombinedOutput(); err != nil {
		t.Errorf("the released command cannot back up the upgraded cluster: %v: %s", err, out)
	}
}
