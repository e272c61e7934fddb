package scenario_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var (
	mutations = flag.Bool("mutations", false, "build the product with each mutation, and see that a test fails")
	searched  = flag.Bool("searched", false, "see that the random search finds each mutation, instead of the test that it names")
)

// root is the module's folder, seen from here.
const root = "../.."

// scenarios is this package's folder, seen from root.
const scenarios = "testcluster/scenario"

// mutation is one rule of the product taken away, to see whether it is missed.
type mutation struct {
	dir   string   // of the package whose tests are run, from the module's folder
	tests []string // arguments of the test binary that must fail
	edits []edit
}

// edit replaces a text that occurs exactly once in a file.
type edit struct{ file, old, new string }

// readMutation reads a file of testdata/mutations: comments that say what is
// taken away, the line "caught by ARGUMENTS", the line "tested in DIR" unless the
// tests are this package's, and for each edit
//
//	--- FILE
//	what is there
//	+++
//	what is to be there
func readMutation(path string) (*mutation, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	m := &mutation{dir: scenarios}
	head, rest, _ := strings.Cut("\n"+string(text), "\n--- ")
	for line := range strings.Lines(head) {
		if arguments, ok := strings.CutPrefix(line, "caught by "); ok {
			m.tests = strings.Fields(arguments)
		}
		if dir, ok := strings.CutPrefix(line, "tested in "); ok {
			m.dir = strings.TrimSpace(dir)
		}
	}
	for _, part := range strings.Split(rest, "\n--- ") {
		file, change, _ := strings.Cut(part, "\n")
		old, replacement, ok := strings.Cut("\n"+change, "\n+++\n")
		if !ok {
			return nil, fmt.Errorf("%s: the edit of %s has no +++", path, file)
		}
		m.edits = append(m.edits, edit{file, strings.TrimPrefix(old, "\n"), strings.TrimSuffix(replacement, "\n")})
	}
	if len(m.tests) == 0 {
		return nil, fmt.Errorf("%s: no line says by what it is caught", path)
	}
	return m, nil
}

// overlay writes the mutated files to dir, and the file that go build takes
// them from.
func (m *mutation) overlay(dir string) (string, error) {
	replace := make(map[string]string)
	for i, e := range m.edits {
		path, err := filepath.Abs(filepath.Join(root, e.file))
		if err != nil {
			return "", err
		}
		from := path
		if earlier, ok := replace[path]; ok {
			from = earlier
		}
		text, err := os.ReadFile(from)
		if err != nil {
			return "", err
		}
		if n := strings.Count(string(text), e.old); n != 1 {
			return "", fmt.Errorf("stale: %s has this %d times, not once:\n%s", e.file, n, e.old)
		}
		replace[path] = filepath.Join(dir, fmt.Sprintf("%d.go", i))
		mutated := strings.Replace(string(text), e.old, e.new, 1)
		if err := os.WriteFile(replace[path], []byte(mutated), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o600)
}

// TestMutations takes one rule of the product away at a time. Every mutation
// must still fit the product's code; with -mutations it is built, and the
// tests that it names must fail. With -searched one of 200 random scenarios must.
func TestMutations(t *testing.T) {
	paths, err := filepath.Glob("testdata/mutations/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no mutations: %v", err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			m, err := readMutation(path)
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			overlay, err := m.overlay(dir)
			if err != nil {
				t.Fatal(err)
			}
			binary := filepath.Join(dir, "mutated.test")
			switch {
			case *searched && m.dir == scenarios:
				build(t, binary, overlay, m.dir)
				mustBeFound(t, binary)
			case *mutations, *searched:
				build(t, binary, overlay, m.dir)
				mustFail(t, binary, m.dir, m.tests)
			}
		})
	}
}

// mutantRuns is how often the tests of a mutation are run. Some only notice it
// in some orders of the goroutines.
const mutantRuns = "-test.count=5"

// build makes the test binary of a package from the overlay.
func build(t *testing.T, binary, overlay, dir string) {
	t.Helper()
	// Without the tag "invariants", because a test must notice the mutation by its effect.
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-tags=full", "-vet=off", "-ldflags=-s", "-overlay", overlay, "-o", binary, filepath.Join(root, dir))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the mutation does not compile: %v\n%s", err, out)
	}
}

// mustBeFound plays random scenarios until one fails.
func mustBeFound(t *testing.T, binary string) {
	t.Helper()
	const most, atOnce = 200, 4
	for seed := 1; seed <= most; seed += atOnce {
		search := exec.CommandContext(t.Context(), binary, "-test.timeout=5m", "-test.run=TestRandom", fmt.Sprint("-seed=", seed), fmt.Sprint("-seeds=", atOnce))
		if out, err := search.CombinedOutput(); err != nil {
			t.Logf("found by seed %d or one of the next %d:\n%s", seed, atOnce-1, firstLines(string(out), 4))
			return
		}
	}
	t.Errorf("none of %d random scenarios has found it", most)
}

// mustFail runs tests of the binary in their package's directory, where they find their files.
func mustFail(t *testing.T, binary, dir string, arguments []string) {
	t.Helper()
	tests := exec.CommandContext(t.Context(), binary, append([]string{"-test.timeout=2m", "-test.failfast", mutantRuns}, arguments...)...)
	tests.Dir = filepath.Join(root, dir)
	out, err := tests.CombinedOutput()
	if err == nil {
		t.Fatalf("nothing noticed the mutation:\n%s", out)
	}
	if !strings.Contains(string(out), "--- FAIL") {
		t.Fatalf("the tests did not fail in a test: %v\n%s", err, out)
	}
	t.Logf("caught:\n%s", firstLines(string(out), 6))
}

func firstLines(text string, n int) string {
	lines := strings.SplitAfterN(text, "\n", n+1)
	return strings.Join(lines[:min(n, len(lines))], "")
}
