package deploy

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// userProject is a directory outside the checkout. Its commands find only Node.js, npm and a shell on PATH.
type userProject struct {
	dir string
	env []string
}

func newUserProject(t *testing.T) userProject {
	t.Helper()
	tools := t.TempDir()
	for _, name := range []string{"node", "npm", "npx", "sh"} {
		testkit.Must(t, os.Symlink(harness.Find(t, name), filepath.Join(tools, name)))
	}
	p := userProject{dir: t.TempDir(), env: []string{
		"PATH=" + tools, "HOME=" + t.TempDir(),
		"npm_config_offline=true", "npm_config_audit=false", "npm_config_update_notifier=false",
		"PIP_NO_INDEX=1", "PIP_DISABLE_PIP_VERSION_CHECK=1",
	}}
	harness.WriteFile(t, p.path("package.json"), `{"name": "shop", "private": true}`)
	return p
}

func (p userProject) path(name string) string { return filepath.Join(p.dir, name) }

// with returns the project with more environment variables.
func (p userProject) with(env ...string) userProject {
	p.env = slices.Concat(p.env, env)
	return p
}

// shell returns a command that replaces itself with line, so that signals reach that program.
func (p userProject) shell(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", "exec /usr/bin/env "+line)
	cmd.Dir = p.dir
	cmd.Env = p.env
	return cmd
}

// shellOn is shell in the network of host.
func (p userProject) shellOn(host *packagedHost, line string) *exec.Cmd {
	return p.shell(host.command("/usr/bin/env").String() + " " + line)
}

// npmInstall installs the package murmurate by its name.
func (p userProject) npmInstall(t *testing.T, registry, options string) {
	t.Helper()
	harness.StdoutOf(t, p.shell("npm install murmurate --no-offline --registry "+registry+" "+options))
}

// addVirtualEnv creates the directory venv. It inherits pip and the frameworks from the Python of .ci/install.
func (p userProject) addVirtualEnv(t *testing.T) {
	t.Helper()
	python := harness.PythonOf(t, "pytest")
	harness.StdoutOf(t, p.shell(python+" -m venv --system-site-packages --without-pip venv"))
}

// serveNPMRegistry serves the packages in dir as a registry does, and returns its URL.
func serveNPMRegistry(t *testing.T, dir string) string {
	t.Helper()
	documents := make(map[string]any)
	files := http.FileServer(http.Dir(dir))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		document, isPackage := documents[strings.TrimPrefix(r.URL.Path, "/")]
		if !isPackage {
			files.ServeHTTP(w, r)
			return
		}
		_ = json.NewEncoder(w).Encode(document)
	}))
	url := "http://" + server.Listener.Addr().String()

	for _, file := range testkit.Value(filepath.Glob(filepath.Join(dir, "*.tgz"))) {
		var manifest map[string]any
		text := harness.StdoutOf(t, exec.Command("tar", "-xzOf", file, "package/package.json"))
		testkit.Must(t, json.Unmarshal([]byte(text), &manifest))
		if manifest["scripts"] != nil {
			t.Errorf("%s has scripts: %v", file, manifest["scripts"])
		}
		name, _ := manifest["name"].(string)
		version, _ := manifest["version"].(string)
		manifest["dist"] = map[string]string{"tarball": url + "/" + filepath.Base(file)}
		documents[name] = map[string]any{
			"name":      name,
			"dist-tags": map[string]string{"latest": version},
			"versions":  map[string]any{version: manifest},
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	return url
}

// wantFailure runs cmd, which must fail and print message. It returns the exit code.
func wantFailure(t *testing.T, cmd *exec.Cmd, message string) int {
	t.Helper()
	process := harness.StartPackaged(t, cmd.String(), cmd)
	code := process.Wait()
	if code == 0 || !strings.Contains(process.Output(), message) {
		t.Errorf("%v exited with %d, want a failure that says %q", cmd, code, message)
	}
	return code
}
