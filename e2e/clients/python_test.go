package clients

import (
	"os"
	"os/exec"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// The Python package passes its tests when it is built as a wheel and installed.
func TestDeployPythonPackage(t *testing.T) {
	harness.Deployment(t)
	t.Parallel()
	harness.Find(t, "openssl")
	python := harness.PythonOf(t, "pytest")
	// Django Ninja reads Django's settings when it is imported.
	const imports = `
import anthropic, django.conf, fastapi, flask, flask_restx, flit_core, gevent, gunicorn, httpx, openai, pip
import python_multipart, rest_framework, uvicorn, wsproto
django.conf.settings.configure()
import ninja`
	if exec.CommandContext(t.Context(), python, "-c", imports).Run() != nil {
		harness.NotInstalled(t, "one of the Python packages in .ci/install")
	}
	wheels := t.TempDir()
	site := t.TempDir()
	for _, args := range [][]string{
		{"-m", "pip", "wheel", "--no-index", "--no-deps", "--no-build-isolation", "--wheel-dir", wheels, "."},
		{"-m", "pip", "install", "--no-index", "--no-deps", "--find-links", wheels, "--target", site, "murmurate"},
		{"-B", "-m", "pytest", "-p", "no:cacheprovider", "--basetemp", t.TempDir()},
	} {
		cmd := exec.CommandContext(t.Context(), python, args...)
		cmd.Dir = "../../contrib/python"
		cmd.Env = append(os.Environ(), "E2E_PROGRAM="+harness.Program(t), "PYTHONPATH="+site)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
}
