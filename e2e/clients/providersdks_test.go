package clients

import (
	"os"
	"os/exec"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// nodeSDKs returns the node_modules that have the OpenAI and Anthropic SDKs.
func nodeSDKs(t *testing.T) string {
	const modules = "../testdata/express/node_modules"
	if _, err := os.Stat(modules + "/openai"); err != nil {
		harness.NotInstalled(t, "the OpenAI and Anthropic SDKs (npm ci --prefix e2e/testdata/express)")
	}
	return modules
}

// pythonWithSDKs returns an interpreter that has the SDKs, and what our package needs.
func pythonWithSDKs(t *testing.T) string {
	python := harness.PythonOf(t, "uvicorn")
	// Importing the SDKs would take seconds.
	const probe = "import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, sys.argv[1:])))"
	if exec.CommandContext(t.Context(), python, "-c", probe, "openai", "anthropic").Run() != nil {
		harness.NotInstalled(t, "one of the Python packages openai and anthropic")
	}
	return python
}

// goSDKExample builds examples/llmsdk, and returns the program.
func goSDKExample(t *testing.T) string {
	if os.Getenv("E2E_GO_SDKS") == "" {
		t.Skip("the Go SDKs take minutes to compile; set E2E_GO_SDKS=1")
	}
	return harness.Build(t, "examples/llmsdk")
}
