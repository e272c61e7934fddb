package harness

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// root is the repository, as seen from the folder of a lane.
const root = "../.."

// BuildDir holds the binaries that the tests of a package share.
var BuildDir string

// buildLocks has a mutex for each binary, so that no test uses one that another is still building.
var buildLocks sync.Map

// Main runs the tests of a package, and then removes the binaries that they have built.
func Main(m *testing.M) {
	BuildDir = testkit.Value(os.MkdirTemp("", "murmurate-e2e-"))
	if err := withholdState(); err != nil {
		panic(err)
	}
	code := m.Run()
	if err := os.RemoveAll(BuildDir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// withholdState puts a file in the place of the state directory. A daemon that was not given
// [OwnState] then uses neither the developer's nor another test's.
func withholdState() error {
	file := filepath.Join(BuildDir, "no-state")
	return errors.Join(os.WriteFile(file, nil, 0o600), os.Setenv(stateVariable, file))
}

// Program returns the binary under test. It is built from the working tree, unless E2E_PROGRAM names another.
func Program(t *testing.T) string {
	t.Helper()
	if named := os.Getenv("E2E_PROGRAM"); named != "" {
		StartsProcesses(t)
		return named
	}
	return Build(t, "cmd/murmurate")
}

// Build builds a program of the working tree, given its directory in the repository.
func Build(t *testing.T, dir string) string {
	t.Helper()
	return buildOnce(t, dir, "", func(binary string) {
		// With a commit in its version, the program would differ from a node in the test's own process.
		Run(t, "", "go", "-C", filepath.Join(root, dir), "build", "-buildvcs=false", "-ldflags=-s -w", "-o", binary, ".")
	})
}

// BuildCommit builds the daemon of a commit.
func BuildCommit(t *testing.T, commit string) string {
	t.Helper()
	const dir = "cmd/murmurate"
	return buildOnce(t, dir, commit, func(binary string) {
		buildCheckout(t, filepath.Join(Checkout(t, commit), dir), binary)
	})
}

// BuildService builds today's source of a program in e2e against the library of a
// commit, or of the working tree if commit is empty.
func BuildService(t *testing.T, name, commit string) string {
	t.Helper()
	dir := "e2e/" + name
	if commit == "" {
		return Build(t, dir)
	}
	return buildOnce(t, dir, commit, func(binary string) {
		source := filepath.Join(Checkout(t, commit), dir)
		testkit.Must(t, os.RemoveAll(source))
		testkit.Must(t, os.CopyFS(source, os.DirFS(filepath.Join(root, dir))))
		buildCheckout(t, source, binary)
	})
}

func buildOnce(t *testing.T, dir, commit string, build func(binary string)) string {
	t.Helper()
	StartsProcesses(t)
	binary := filepath.Join(BuildDir, cmp.Or(commit, "tree"), dir, filepath.Base(dir))
	stored, _ := buildLocks.LoadOrStore(binary, new(sync.Mutex))
	lock := stored.(*sync.Mutex)
	lock.Lock()
	defer lock.Unlock()
	if _, err := os.Stat(binary); err != nil {
		build(binary)
	}
	return binary
}

func buildCheckout(t *testing.T, dir, binary string) {
	t.Helper()
	// With -trimpath, the build cache applies although dir differs in each run.
	Run(t, "", "go", "-C", dir, "build", "-buildvcs=false", "-trimpath", "-ldflags=-s -w", "-o", binary, ".")
}

// Checkout returns a directory with the files of a commit: all, or those under the given paths.
func Checkout(t *testing.T, commit string, paths ...string) string {
	t.Helper()
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")
	args := append([]string{"-C", root, "archive", "-o", archive, commit}, paths...)
	if out, err := exec.Command(Find(t, "git"), args...).CombinedOutput(); err != nil {
		Unable(t, fmt.Sprintf("needs commit %s; in a shallow clone, run `git fetch --unshallow`: %v: %s", commit, err, out))
	}
	Run(t, "", "tar", "-C", dir, "-xf", archive)
	return dir
}
