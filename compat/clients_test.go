package compat

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The program in testdata/client, built with a release's Go client, must print for today's node
// what it printed for that release's node.
func TestGoClients(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	runClient := func(source string) facts {
		f, url := facts{}, serve(t, "testdata/client/policies.yaml", t.TempDir()).url
		for line := range strings.Lines(execute(t, source, nil, "go", "run", "./compat/testdata/client", url)) {
			f.addf("%s", strings.TrimSpace(line))
		}
		return f
	}
	if *recordDir != "" {
		runClient("..").compare(t, "client.txt")
		return
	}
	for _, file := range recordings(t, "client.txt") {
		source := releasedSource(t, file)
		program := filepath.Join(source, "compat/testdata/client")
		testkit.Must(t, os.RemoveAll(program))
		testkit.Must(t, os.CopyFS(program, os.DirFS("testdata/client")))
		runClient(source).compareFile(t, file)
	}
}

// A release's npm package must pass its own tests of the client and the store with today's nodes.
func TestNPMClients(t *testing.T) {
	testkit.FullOnly(t)
	if *recordDir != "" {
		t.Skip("the release has its own tests")
	}
	t.Parallel()
	for _, program := range []string{"node", "npm", "openssl"} {
		_, err := exec.LookPath(program)
		need(t, program, err)
	}
	tools, err := filepath.Abs("../contrib/npm/node_modules")
	testkit.Must(t, err)
	_, err = os.Stat(tools)
	need(t, "`npm ci --prefix contrib/npm`", err)
	for _, file := range recordings(t, "client.txt") { // both clients were first released together
		dir := filepath.Join(releasedSource(t, file), "contrib/npm")
		testkit.Must(t, os.Symlink(tools, filepath.Join(dir, "node_modules")))
		t.Log(execute(t, dir, []string{"E2E_PROGRAM=" + binary}, "node", "test/run.mjs", "client.test.mjs", "store.test.mjs"))
	}
}

// releasedSource extracts from the git history the release that made a recording.
func releasedSource(t *testing.T, recording string) (dir string) {
	t.Helper()
	commit, dir := filepath.Base(filepath.Dir(recording)), t.TempDir()
	need(t, "git and commit "+commit+"; in a shallow clone, run `git fetch --unshallow`",
		exec.CommandContext(t.Context(), "git", "-C", "..", "archive", "-o", filepath.Join(dir, "source.tar"), commit).Run())
	execute(t, dir, nil, "tar", "-xf", "source.tar")
	return dir
}

// need skips the test if err says that something is missing. In CI it fails the test.
func need(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatalf("needs %s: %v", what, err)
	} else if err != nil {
		t.Skipf("needs %s: %v", what, err)
	}
}

// execute runs a program that must succeed, and returns its standard output.
func execute(t *testing.T, dir string, env []string, line ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", strings.Join(line, " "), err, out, &stderr)
	}
	return string(out)
}
