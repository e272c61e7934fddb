package scenario_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	mutations = flag.Bool("mutations", false, "build the product with each mutation, and see that a test fails")
	searched  = flag.Bool("searched", false, "see that the random search finds each mutation, instead of the test that it names")
)

// root is the module's folder, seen from here.
const root = "../.."

// scenarios is this package's folder, seen from root.
const scenarios = "integration/scenario"

// mutation is one rule of the product taken away, to see whether it is missed.
type mutation struct {
	name    string
	dir     string   // of the package whose tests are run, from the module's folder
	tests   []string // arguments of the test binary that must fail
	mutated sources
}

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
	m := &mutation{name: strings.TrimSuffix(filepath.Base(path), ".txt"), dir: scenarios, mutated: make(sources)}
	head, rest, _ := strings.Cut("\n"+string(text), "\n--- ")
	for line := range strings.Lines(head) {
		if arguments, ok := strings.CutPrefix(line, "caught by "); ok {
			m.tests = strings.Fields(arguments)
		}
		if dir, ok := strings.CutPrefix(line, "tested in "); ok {
			m.dir = strings.TrimSpace(dir)
		}
	}
	for part := range strings.SplitSeq(rest, "\n--- ") {
		file, change, _ := strings.Cut(part, "\n")
		old, replacement, ok := strings.Cut("\n"+change, "\n+++\n")
		if !ok {
			return nil, fmt.Errorf("%s: the edit of %s has no +++", path, file)
		}
		if err := m.edit(file, strings.TrimPrefix(old, "\n"), strings.TrimSuffix(replacement, "\n")); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	if len(m.tests) == 0 {
		return nil, fmt.Errorf("%s: no line says by what it is caught", path)
	}
	return m, nil
}

// edit replaces a text that must occur exactly once in a file.
func (m *mutation) edit(file, old, replacement string) error {
	path, err := filepath.Abs(filepath.Join(root, file))
	if err != nil {
		return err
	}
	text, edited := m.mutated[path]
	if !edited {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		text = string(content)
	}
	if n := strings.Count(text, old); n != 1 {
		return fmt.Errorf("stale: %s has this %d times, not once:\n%s", file, n, old)
	}
	m.mutated[path] = strings.Replace(text, old, replacement, 1)
	return nil
}

// command runs a test binary with m active, in its package's directory, where the tests find their files.
// It asks for the full run, because the quick run may lack the seed or case that catches m.
func (m *mutation) command(ctx context.Context, binary string, arguments ...string) *exec.Cmd {
	tests := exec.CommandContext(ctx, binary, arguments...)
	tests.Dir = filepath.Join(root, m.dir)
	tests.Env = append(tests.Environ(), mutantVariable+"="+m.name, testkit.FullVariable+"=1")
	return tests
}

// TestMutations takes one rule of the product away at a time. Every mutation
// must still fit the product's code; with -mutations it is built, and the
// tests that it names must fail. With -searched one of 200 random scenarios must.
func TestMutations(t *testing.T) {
	paths, err := filepath.Glob("testdata/mutations/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no mutations: %v", err)
	}
	var all []*mutation
	for _, path := range paths {
		m, err := readMutation(path)
		if err != nil {
			t.Error(err)
			continue
		}
		all = append(all, m)
	}
	if !*mutations && !*searched {
		return
	}

	built := newMutants(t, all)
	for _, m := range all {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			if *searched && m.dir == scenarios {
				mustBeFound(t, m, built.binary(t, m))
			} else {
				mustFail(t, m, built.binary(t, m))
			}
		})
	}
}

// mutantRuns is how often the tests of a mutation are run. Some only notice it
// in some orders of the goroutines.
const mutantRuns = "-test.count=5"

// mustBeFound plays random scenarios until one fails.
func mustBeFound(t *testing.T, m *mutation, binary string) {
	t.Helper()
	const most, atOnce = 200, 4
	for seed := 1; seed <= most; seed += atOnce {
		search := m.command(t.Context(), binary, "-test.timeout=5m", "-test.run=TestRandom", fmt.Sprint("-seed=", seed), fmt.Sprint("-seeds=", atOnce))
		if out, err := search.CombinedOutput(); err != nil {
			t.Logf("found by seed %d or one of the next %d:\n%s", seed, atOnce-1, firstLines(string(out), 4))
			return
		}
	}
	t.Errorf("none of %d random scenarios has found it", most)
}

// mustFail runs the tests that m names.
func mustFail(t *testing.T, m *mutation, binary string) {
	t.Helper()
	tests := m.command(t.Context(), binary, append([]string{"-test.timeout=2m", "-test.failfast", mutantRuns}, m.tests...)...)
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
