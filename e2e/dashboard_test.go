package e2e

import (
	"os"
	"os/exec"
	"testing"
)

// The dashboard passes its tests in Chromium, against the demo and against single nodes.
// The tests are in internal/monitor/dashboard/test.
func TestDeployDashboard(t *testing.T) {
	deployment(t)
	const dir = "../internal/monitor/dashboard"
	npm := find(t, "npm")
	find(t, "chromium")
	if _, err := os.Stat(dir + "/node_modules"); err != nil {
		notInstalled(t, "internal/monitor/dashboard/node_modules (npm ci --prefix internal/monitor/dashboard)")
	}
	cmd := exec.CommandContext(t.Context(), npm, "test", "--silent")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "E2E_PROGRAM="+program)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("\n%s", out) // with the time that a killed node took to show
}
