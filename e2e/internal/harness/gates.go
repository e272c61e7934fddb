package harness

import (
	"os"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Deployment skips a test of a package, chart, monitoring file or upgrade unless E2E_DEPLOY is set.
// These tests need programs such as Helm and Prometheus, and most of the machine, so
// no other package may be tested beside them. Their names start with TestDeploy.
func Deployment(t *testing.T) {
	t.Helper()
	if os.Getenv("E2E_DEPLOY") == "" {
		t.Skip("set E2E_DEPLOY to run")
	}
}

// UntimedDeployment is Deployment for a test that only runs tools to completion, so that a busy
// machine cannot make it fail. Such tests run in parallel, after the other TestDeploy tests.
func UntimedDeployment(t *testing.T) {
	t.Helper()
	Deployment(t)
	t.Parallel()
}

// StartsProcesses is called before a test runs any program. The helpers of this package call it.
func StartsProcesses(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	testkit.SkipOnWindows(t, "signals and a shell")
	testkit.DependOnRepository(t)
	testkit.LogCommandOnFailure(t)
}

// Long skips a test that takes minutes or prints figures of this machine.
// The jobs in e2e/long/jobs run these.
func Long(t *testing.T) {
	t.Helper()
	if os.Getenv("E2E_LONG") == "" {
		t.Skip("set E2E_LONG to run")
	}
}

// Busy skips a test of a busy machine unless E2E_BUSY is set. These tests starve nodes of
// CPU by a measured amount, so the faults lane runs them by themselves. Their names start
// with TestBusy. Those that burn CPU or throttle nodes must not call t.Parallel: a throttled node
// has to get a processor in the short time for which it may run.
func Busy(t *testing.T) {
	t.Helper()
	if os.Getenv("E2E_BUSY") == "" {
		t.Skip("set E2E_BUSY to run")
	}
}

// Unable skips a test that the machine cannot run. With CI=true, it fails the test instead.
func Unable(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// NotInstalled skips the test, or fails it in CI.
func NotInstalled(t *testing.T, what string) {
	t.Helper()
	Unable(t, what+" is not installed")
}
