package e2e

import (
	"os"
	"testing"
)

// deployment skips a test of a package, chart or monitoring file unless E2E_DEPLOY is set.
// These tests need programs such as Helm and Prometheus, and most of the machine, so
// .ci/run runs them in a step of their own. Their names start with TestDeploy.
func deployment(t *testing.T) {
	t.Helper()
	if os.Getenv("E2E_DEPLOY") == "" {
		t.Skip("set E2E_DEPLOY to run")
	}
}

// untimedDeployment is deployment for a test that only runs tools to completion, so that a busy
// machine cannot make it fail. Such tests run in parallel, after the other TestDeploy tests.
func untimedDeployment(t *testing.T) {
	t.Helper()
	deployment(t)
	t.Parallel()
}
