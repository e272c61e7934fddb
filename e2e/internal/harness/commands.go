package harness

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Find returns the path of an installed program. If it is missing, the test is skipped, or fails in CI.
func Find(t *testing.T, name string) string {
	t.Helper()
	StartsProcesses(t)
	for _, name := range []string{name, "/usr/sbin/" + name} {
		if found, err := exec.LookPath(name); err == nil {
			return found
		}
	}
	NotInstalled(t, name)
	return ""
}

// PythonOf returns the Python that has the packages of the named program, such as pytest.
func PythonOf(t *testing.T, name string) string {
	t.Helper()
	// PATH may have only a link to the program, in a folder with another Python.
	program, err := filepath.EvalSymlinks(Find(t, name))
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(filepath.Dir(program), "python3")
}

// Run runs a command to its end.
func Run(t *testing.T, input, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(Find(t, name), args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// StdoutOf runs cmd, which must succeed, and returns its trimmed standard output.
func StdoutOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// RunUntilCleanup starts a program other than a node. If the test fails, it logs the program's output.
func RunUntilCleanup(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	var said bytes.Buffer
	cmd.Stderr = &said
	if cmd.Stdout == nil {
		cmd.Stdout = &said
	}
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() && said.Len() > 0 {
			t.Logf("%s said:\n%s", filepath.Base(cmd.Path), &said)
		}
	})
}
