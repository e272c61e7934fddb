package deploy

import (
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// releaseBuild is the output of goreleaser.
type releaseBuild struct {
	dir     string
	Version string `json:"version"`
}

// releaseSnapshot returns the snapshot in E2E_DIST, or else builds one for this machine's
// platform, without the profile, which would compile every package again. All tests share it.
func releaseSnapshot(t *testing.T) releaseBuild {
	t.Helper()
	r := releaseBuild{dir: os.Getenv("E2E_DIST")}
	if r.dir == "" {
		r.dir = filepath.Join(harness.BuildDir, "dist")
		if _, err := os.Stat(filepath.Join(r.dir, "checksums.txt")); err != nil {
			// goreleaser finds extra files only inside the checkout, and bin/packages may be in use.
			packages := fmt.Sprintf("bin/packages-%d", os.Getpid())
			defer os.RemoveAll("../../" + packages)
			config := strings.NewReplacer(
				"[linux, darwin, windows]", "[linux]", "[amd64, arm64]", "["+runtime.GOARCH+"]", "-pgo=deploy/release.pgo", "-pgo=off",
				"bin/packages", packages,
			).Replace(harness.ReadFile(t, "../../.goreleaser.yaml"))
			cmd := exec.Command(harness.Find(t, "goreleaser"), "release", "--snapshot", "--clean", "--config", harness.TempFile(t, config+"dist: "+r.dir))
			cmd.Dir = "../.."
			harness.StdoutOf(t, cmd)
			testkit.Must(t, os.CopyFS(r.packages(), os.DirFS("../../"+packages)))
		}
	}
	if err := json.Unmarshal([]byte(harness.ReadFile(t, filepath.Join(r.dir, "metadata.json"))), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r releaseBuild) binary(t *testing.T) string {
	t.Helper()
	return onlyMatch(t, filepath.Join(r.dir, "murmurate_linux_"+runtime.GOARCH+"_*", "murmurate"))
}

// packages returns the directory of the npm and Python packages.
func (r releaseBuild) packages() string {
	return filepath.Join(r.dir, "../bin/packages")
}

func (r releaseBuild) deb() string {
	return filepath.Join(r.dir, fmt.Sprintf("murmurate_%s_%s.deb", r.Version, runtime.GOARCH))
}

// wantVersion runs the command that prints the version.
func wantVersion(t *testing.T, cmd *exec.Cmd, version string) {
	t.Helper()
	if got := harness.StdoutOf(t, cmd); !strings.HasPrefix(got, "murmurate "+version+" ") {
		t.Errorf("%v printed %q, want version %s", cmd, got, version)
	}
}

func TestDeployReleaseFilesLint(t *testing.T) {
	harness.UntimedDeployment(t)
	workflows, _ := filepath.Glob("../../.github/workflows/*.yml")
	harness.Run(t, "", "actionlint", workflows...)
	harness.Run(t, "", "goreleaser", "check", "../../.goreleaser.yaml")
	harness.Find(t, "shellcheck")
	const scripts = "deploy/licenses deploy/manual deploy/image/build deploy/image/manifest deploy/packages/build " +
		"deploy/deb/postinst deploy/deb/prerm deploy/deb/postrm contrib/check contrib/pin " +
		".ci/install .ci/nightly .ci/path .ci/run .ci/scheduled .ci/lanes/* e2e/kubernetes/machine/* " +
		"e2e/long/run e2e/long/jobs e2e/long/scripts/*"
	harness.Run(t, "", "sh", "-c", "cd ../.. && shellcheck "+scripts)
}

func TestDeployArchives(t *testing.T) {
	harness.Deployment(t)
	r := releaseSnapshot(t)
	platforms := []string{"linux_" + runtime.GOARCH}
	if os.Getenv("E2E_DIST") != "" {
		platforms = []string{"linux_amd64", "linux_arm64", "darwin_amd64", "darwin_arm64", "windows_amd64", "windows_arm64"}
	}
	checksums := harness.ReadFile(t, filepath.Join(r.dir, "checksums.txt"))
	wantChecksum := func(path string) {
		t.Helper()
		if line := fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(harness.ReadFile(t, path))), filepath.Base(path)); !strings.Contains(checksums, line) {
			t.Errorf("checksums.txt lacks %s", line)
		}
	}
	wantChecksum(r.deb())
	for _, file := range testkit.Value(os.ReadDir(r.packages())) {
		wantChecksum(filepath.Join(r.packages(), file.Name()))
	}
	for _, platform := range platforms {
		goos, goarch, _ := strings.Cut(platform, "_")
		archive := onlyMatch(t, filepath.Join(r.dir, "murmurate_"+r.Version+"_"+platform+".*"))
		dir := t.TempDir()
		wantChecksum(archive)
		binary := filepath.Join(dir, "murmurate")
		if goos == "windows" {
			harness.Run(t, "", "unzip", archive, "-d", dir)
			binary += ".exe"
		} else {
			harness.Run(t, "", "tar", "-xzf", archive, "-C", dir)
		}
		info, err := buildinfo.ReadFile(binary)
		if err != nil {
			t.Fatal(err)
		}
		for _, setting := range []string{"GOOS=" + goos, "GOARCH=" + goarch, "CGO_ENABLED=0"} {
			if !strings.Contains(info.String(), setting) {
				t.Errorf("%s was not built with %s", archive, setting)
			}
		}
		licenses := harness.ReadFile(t, filepath.Join(dir, "THIRD_PARTY_LICENSES"))
		for _, module := range info.Deps {
			if !strings.Contains(licenses, module.Path+" "+module.Version) {
				t.Errorf("%s lacks the license of %s", archive, module.Path)
			}
		}
		wantManual(t, binary, dir, filepath.Join(dir, "man"))
		if goos == "linux" {
			wantStatic(t, binary)
		}
		if goos == runtime.GOOS && goarch == runtime.GOARCH {
			wantVersion(t, exec.Command(binary, "version"), "v"+r.Version)
			harness.Run(t, "", binary, "config", "validate", filepath.Join(dir, "config.example.yaml"))
		}
	}
}

func wantStatic(t *testing.T, binary string) {
	t.Helper()
	file, err := elf.Open(binary)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if libraries, err := file.ImportedLibraries(); err != nil || len(libraries) > 0 {
		t.Errorf("%s needs the libraries %q (%v)", binary, libraries, err)
	}
}

// TestDeployGoInstall installs the committed source, tagged in a temporary repository.
func TestDeployGoInstall(t *testing.T) {
	harness.Deployment(t)
	const version = "v0.999.0"
	origin := newGitOrigin(t)
	origin.tag(t, version)
	dir := t.TempDir()
	install := origin.goCommand(dir, "install", rootModule+"/cmd/murmurate@"+version)
	install.Env = append(install.Env, "GOBIN="+dir)
	harness.StdoutOf(t, install)

	installed := filepath.Join(dir, "murmurate")
	t.Chdir(dir)
	wantVersion(t, exec.Command(installed, "version"), version)
	n := harness.Start(t, harness.Setup{Name: "installed", Program: installed})
	n.AwaitReady()
	wantDefaultLimit(t, func() int { return n.Check(`{"policy":"default","key":"k"}`).Status })
}
