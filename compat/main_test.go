// Package compat checks that released interfaces and data still work. See README.md.
package compat

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var recordDir = flag.String("record", "", "write recordings to this directory instead of checking them")

// built is the path of the program under test. Tests get it from binary.
var built string

// binary returns the program under test, and makes the test cache depend on its source.
func binary(t *testing.T) string {
	t.Helper()
	testkit.DependOnRepository(t)
	return built
}

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "murmurate-compat-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	built = filepath.Join(dir, "murmurate")
	if testkit.OnWindows {
		built += ".exe"
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", built, "../cmd/murmurate").CombinedOutput(); err != nil {
		panic(fmt.Sprintf("go build: %v\n%s", err, out))
	}
	debug.SetGCPercent(300) // a cluster that forms allocates many times what it keeps
	m.Run()
}

// run runs the binary with only the given environment.
func run(t *testing.T, env []string, args ...string) (stdout string, exitCode int) {
	t.Helper()
	cmd := exec.Command(binary(t), args...)
	cmd.Env = append([]string{}, env...)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Logf("murmurate %s: %v: %s", strings.Join(args, " "), err, exit.Stderr)
	} else if err != nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// daemon is a lone node that runs as a process.
type daemon struct {
	url, redis, peer string
	cmd              *exec.Cmd
}

// serve starts a node with every listener, and returns when it is ready.
func serve(t *testing.T, config, dataDir string, env ...string) daemon {
	t.Helper()
	args := []string{"serve", "--config", config, "--name", "n1", "--data-dir", dataDir, "--domains-dir", "testdata/domains"}
	for _, listener := range []string{"--http", "--gossip", "--peer", "--redis", "--grpc"} {
		args = append(args, listener, "127.0.0.1:0")
	}
	d := daemon{cmd: exec.CommandContext(t.Context(), binary(t), args...)}
	d.cmd.Env = append([]string{}, env...)
	d.cmd.Stderr = t.Output()
	stdout, err := d.cmd.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, d.cmd.Start())
	t.Cleanup(func() { d.cmd.Wait() })
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		switch name, rest, _ := strings.Cut(lines.Text(), " "); name {
		case "http":
			d.url = strings.TrimSpace(rest)
		case "redis":
			d.redis = strings.TrimPrefix(strings.TrimSpace(rest), "redis://")
		case "peer":
			d.peer = strings.TrimSpace(rest)
		case "ready":
			return d
		}
	}
	t.Fatal("the node exited before it was ready")
	return d
}

// stop stops the node in order, so that it saves what it holds.
func (d daemon) stop(t *testing.T) {
	t.Helper()
	testkit.Must(t, d.cmd.Process.Signal(syscall.SIGTERM))
	testkit.Must(t, d.cmd.Wait())
}

// recordings returns the path of the named recording for every release.
func recordings(t *testing.T, name string) []string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join("testdata", "*", name))
	if len(files) == 0 {
		t.Fatalf("no release has a recording %s", name)
	}
	return files
}

// facts is a set of one-line observations about the binary.
type facts map[string]bool

func (f facts) addf(format string, args ...any) { f[fmt.Sprintf(format, args...)] = true }

// compare reports every recorded fact that f lacks.
func (f facts) compare(t *testing.T, name string) {
	t.Helper()
	if *recordDir != "" {
		text := strings.Join(slices.Sorted(maps.Keys(f)), "\n") + "\n"
		if err := os.WriteFile(filepath.Join(*recordDir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, file := range recordings(t, name) {
		f.compareFile(t, file)
	}
}

func (f facts) compareFile(t *testing.T, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	testkit.Must(t, err)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if !f[line] && !f[changedFacts[line]] {
			t.Errorf("%s: no longer true: %s", file, line)
		}
	}
}

func parseJSON(t *testing.T, text string) map[string]any {
	t.Helper()
	var v map[string]any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	return v
}

// walk calls visit for every scalar in a JSON value, with a path such as ".limits[].name".
func walk(path string, v any, visit func(path string, scalar any)) {
	switch v := v.(type) {
	case map[string]any:
		for name, child := range v {
			walk(path+"."+name, child, visit)
		}
	case []any:
		for _, child := range v {
			walk(path+"[]", child, visit)
		}
	default:
		visit(path, v)
	}
}

// addSchema adds the properties and enumerations of a JSON Schema. It follows
// references within root, so the facts do not depend on how the schema is factored.
func (f facts) addSchema(path string, root map[string]any, node any) {
	schema, _ := node.(map[string]any)
	if schema == nil {
		return
	}
	if ref, ok := schema["$ref"].(string); ok {
		target := root
		for _, name := range strings.Split(ref, "/")[1:] {
			target = target[name].(map[string]any)
		}
		f.addSchema(path, root, target)
	}
	properties, _ := schema["properties"].(map[string]any)
	for name, child := range properties {
		f.addf("%s.%s", path, name)
		f.addSchema(path+"."+name, root, child)
	}
	values, _ := schema["enum"].([]any)
	for _, value := range values {
		f.addf("%s can be %#v", path, value)
	}
	f.addSchema(path+"[]", root, schema["items"])
	for _, keyword := range []string{"anyOf", "oneOf", "allOf"} {
		alternatives, _ := schema[keyword].([]any)
		for _, child := range alternatives {
			f.addSchema(path, root, child)
		}
	}
}
