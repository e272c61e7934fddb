package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const rootModule = "github.com/murmurate/murmurate"

// gitOrigin is a temporary repository from which Go gets this project's modules. Its main is our HEAD.
type gitOrigin struct {
	dir string
	env []string
}

func newGitOrigin(t *testing.T) gitOrigin {
	t.Helper()
	dir := t.TempDir()
	harness.Run(t, "", "git", "init", "--bare", "--initial-branch", "main", dir)
	// Only the history of HEAD and its tags, so that a commit that was rebased away is missing.
	checkout := harness.StdoutOf(t, exec.Command("git", "rev-parse", "--show-toplevel"))
	harness.Run(t, "", "git", "-C", dir, "fetch", checkout, "HEAD:refs/heads/main")
	gitConfig := filepath.Join(t.TempDir(), "gitconfig")
	harness.WriteFile(t, gitConfig, fmt.Sprintf("[url %q]\ninsteadOf = https://%s\n", "file://"+dir, rootModule))

	// Invented versions go into a module cache of their own. The shared
	// cache is the first proxy for the dependencies.
	shared := harness.StdoutOf(t, exec.Command("go", "env", "GOMODCACHE"))
	proxy := harness.StdoutOf(t, exec.Command("go", "env", "GOPROXY"))
	env := append(os.Environ(), "GIT_CONFIG_GLOBAL="+gitConfig, "GIT_ALLOW_PROTOCOL=file",
		"GOMODCACHE="+t.TempDir(), "GONOPROXY="+rootModule, "GOSUMDB=off", "GOPROXY=file://"+shared+"/cache/download,"+proxy,
		"GOFLAGS=-modcacherw -trimpath -tags=nomsgpack", "CGO_ENABLED=0") // as elsewhere in CI, to share compiled packages
	return gitOrigin{dir: dir, env: env}
}

func (o gitOrigin) tag(t *testing.T, name string) {
	t.Helper()
	harness.Run(t, "", "git", "-C", o.dir, "update-ref", "refs/tags/"+name, "main")
}

func (o gitOrigin) goCommand(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = o.env
	return cmd
}

// Every committed module can be added to a user's module, where its replace directive has no effect.
func TestDeployGoGet(t *testing.T) {
	harness.UntimedDeployment(t)
	origin := newGitOrigin(t)
	pattern := "contrib/*/go.mod"
	if os.Getenv("E2E_LONG") != "" {
		pattern = "*go.mod" // also the benchmarks and the example, which take minutes to compile
	}
	files := strings.Fields(harness.StdoutOf(t, exec.Command("git", "-C", "../..", "ls-files", "--error-unmatch", pattern)))
	for _, file := range files {
		origin.wantUsable(t, path.Dir(file), "main")
	}

	const version = "v0.999.0"
	origin.tag(t, version)
	for _, file := range files {
		dir := path.Dir(file)
		origin.tag(t, path.Join(dir, version))
		origin.wantUsable(t, dir, version)
	}
}

// wantUsable adds the module in a directory of the repository to a new module, and compiles it there.
func (o gitOrigin) wantUsable(t *testing.T, moduleDir, version string) {
	t.Helper()
	module := path.Join(rootModule, moduleDir)
	dir := t.TempDir()
	harness.StdoutOf(t, o.goCommand(dir, "mod", "init", "example.com/app"))
	for _, args := range [][]string{{"get", module + "@" + version}, {"build", module}} {
		cmd := o.goCommand(dir, args...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%v: %v\n%s\nIf it requires a missing or outdated version of the root module, run contrib/pin and commit.", cmd, err, out)
			return
		}
	}
}
