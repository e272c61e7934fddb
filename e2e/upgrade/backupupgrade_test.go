package upgrade

import (
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// Each version restores the other's backups: half way through an upgrade, after it, and after a rollback.
func TestDeployBackupsAcrossAnUpgradeAndRollback(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	u := newUpgrade(t, old)
	u.unprobed = true // a quota has room between its reset and the restore
	beforeUpgrade := u.backUp("n1")

	u.stop("n3")
	u.start(harness.Program(t), "n3")
	u.settle()
	u.resetAndRestore("n1", u.backUp("n3"))
	u.resetAndRestore("n3", u.backUp("n1"))

	u.kill()
	u.startTogether(harness.Program(t))
	u.checkData("after a crash")
	u.resetAndRestore("n1", beforeUpgrade)

	// The command of the last release backs up the upgraded cluster, and restores what that has written.
	u.charge(1)
	beforeRollback := filepath.Join(t.TempDir(), "quotas.backup")
	harness.Run(t, "", old, "backup", beforeRollback, "--server", "http://"+u.Node("n1").HTTP)
	u.stopTogether()
	u.startTogether(old)
	u.resetQuotas("n1")
	harness.Run(t, "", old, "restore", beforeRollback, "--server", "http://"+u.Node("n1").HTTP)
	u.checkData("after the rollback")
}

// backUp has a node make a backup, and returns the file.
func (u *upgrade) backUp(name string) string {
	u.T.Helper()
	file := filepath.Join(u.T.TempDir(), "quotas.backup")
	harness.Administer(u.Node(name), new(any), "backup", file)
	return file
}

func (u *upgrade) resetQuotas(name string) {
	u.T.Helper()
	for _, key := range u.keys {
		args := []string{"reset", "--policy", "plan", key}
		if u.Node(name).Cmd.Path == harness.Program(u.T) {
			args = append(args, "--limit", "plan") // the last release refuses that, and needs no name
		}
		harness.Administer(u.Node(name), new(any), args...)
	}
}

// resetAndRestore resets every quota through a node, and requires that the file brings all of them back.
func (u *upgrade) resetAndRestore(name, file string) {
	u.T.Helper()
	u.resetQuotas(name)
	var report murmurate.RestoreReport
	harness.Administer(u.Node(name), &report, "restore", file)
	if report.Quotas.Restored != int64(len(u.keys)) {
		u.T.Errorf("restoring at %s: %+v", name, report)
	}
	u.checkData("after the restore at " + name)
}
