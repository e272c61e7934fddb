package harness

import (
	_ "embed"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	//go:embed testdata/clocks_runtime.go
	runtimeClocks string
	//go:embed testdata/clocks_suspend.go
	reportedSleep string
)

// BuildWithClocks builds a program that can run on the clocks of a [Machine]. dir is its directory
// in the repository, such as "cmd/murmurate". An empty commit means the working tree.
//
// "go build -overlay" replaces the two places where Go's runtime reads the clocks, and the system call
// of uptime.Suspended. All other code is unchanged, but is compiled again. That takes minutes, unless Go's
// build cache has the result. Go refuses the overlay for a toolchain that it has downloaded into the module cache.
func BuildWithClocks(t *testing.T, dir, commit string) string {
	t.Helper()
	return buildOnce(t, filepath.Join("clocks", dir), commit, func(binary string) {
		source := root
		if commit != "" {
			source = Checkout(t, commit)
		}
		files := overlay{t: t, replacements: map[string]string{}}
		files.changeRuntime()
		files.changeReportedSleep(source)
		// With -trimpath, the build cache applies although the overlay's directory differs in each run.
		Run(t, "", "go", "-C", filepath.Join(source, dir), "build", "-overlay", files.save(),
			"-buildvcs=false", "-trimpath", "-ldflags=-s -w", "-o", binary, ".")
	})
}

// overlay collects the files that a build reads in place of those on the disk.
type overlay struct {
	t            *testing.T
	replacements map[string]string
}

func (o overlay) changeRuntime() {
	o.t.Helper()
	goroot := StdoutOf(o.t, exec.Command(Find(o.t, "go"), "env", "GOROOT"))
	dir := filepath.Join(goroot, "src", "runtime")
	o.put(filepath.Join(dir, "testclocks.go"), runtimeClocks)
	o.edit(filepath.Join(dir, "time_nofake.go"), "return nanotime1()", "return testNanotime()")
	o.edit(filepath.Join(dir, "time.go"), "return time_now()", "return testNow()")
}

// changeReportedSleep replaces the file that asks the operating system how long it has slept.
func (o overlay) changeReportedSleep(source string) {
	o.t.Helper()
	path := filepath.Join(source, "internal", "base", "uptime", "suspended_linux.go")
	text := reportedSleep
	if _, err := os.Stat(path); err != nil { // release 0.7 has the function in a package of its own
		path = filepath.Join(source, "internal", "base", "suspend", "total_linux.go")
		text = strings.NewReplacer("package uptime", "package suspend", "Suspended", "Total").Replace(text)
	}
	o.put(testkit.Value(filepath.Abs(path)), text)
}

// edit replaces a text that must occur exactly once in a file.
func (o overlay) edit(path, from, to string) {
	o.t.Helper()
	text := ReadFile(o.t, path)
	if count := strings.Count(text, from); count != 1 {
		o.t.Fatalf("cannot give a program its own clocks: %s has %q %d times instead of once; "+
			"adapt e2e/internal/harness/clocksbuild_linux.go to this version of the file", path, from, count)
	}
	o.put(path, strings.Replace(text, from, to, 1))
}

func (o overlay) put(path, text string) {
	o.t.Helper()
	replacement := filepath.Join(o.t.TempDir(), filepath.Base(path))
	WriteFile(o.t, replacement, text)
	o.replacements[path] = replacement
}

// save returns the file for the flag -overlay.
func (o overlay) save() string {
	o.t.Helper()
	path := filepath.Join(o.t.TempDir(), "overlay.json")
	text := testkit.Value(json.Marshal(map[string]any{"Replace": o.replacements}))
	WriteFile(o.t, path, string(text))
	return path
}
