package deploy

import (
	"os"
	"os/exec"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// The dashboard passes its tests in Chromium, against the demo and against single nodes.
// The tests are in internal/monitor/dashboard/test.
func TestDeployDashboard(t *testing.T) {
	harness.Deployment(t)
	const dir = "../../internal/monitor/dashboard"
	npm := harness.Find(t, "npm")
	harness.Find(t, "chromium")
	if _, err := os.Stat(dir + "/node_modules"); err != nil {
		harness.NotInstalled(t, "internal/monitor/dashboard/node_modules (npm ci --prefix internal/monitor/dashboard)")
	}
	cmd := exec.CommandContext(t.Context(), npm, "test", "--silent")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "E2E_PROGRAM="+harness.Program(t))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("\n%s", out) // with the time that a killed node took to show
}
