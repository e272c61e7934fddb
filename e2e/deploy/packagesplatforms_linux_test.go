package deploy

import (
	"archive/zip"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// packagePlatforms has each platform of a release, as Go, npm and pip name it.
var packagePlatforms = []struct{ target, npm, pip, program string }{
	{"linux/amd64", "--os linux --cpu x64", "manylinux_2_17_x86_64 musllinux_1_1_x86_64", "murmurate"},
	{"linux/arm64", "--os linux --cpu arm64 --libc musl", "manylinux2014_aarch64 musllinux_1_2_aarch64", "murmurate"},
	{"darwin/amd64", "--os darwin --cpu x64", "macosx_13_0_x86_64", "murmurate"},
	{"darwin/arm64", "--os darwin --cpu arm64", "macosx_15_0_arm64", "murmurate"},
	{"windows/amd64", "--os win32 --cpu x64", "win_amd64", "murmurate.exe"},
	{"windows/arm64", "--os win32 --cpu arm64", "win_arm64", "murmurate.exe"},
}

const printPythonDaemon = `venv/bin/python -c 'from murmurate._daemon import find_daemon; print(find_daemon())'`

// npm and pip choose the right daemon for each platform, and the client alone for any other.
func TestDeployPackagesPlatforms(t *testing.T) {
	harness.Deployment(t)
	packages := packagesOfAllPlatforms(t)
	registry := serveNPMRegistry(t, packages)
	pipInstall := "venv/bin/python -m pip install murmurate --no-deps --no-compile --find-links " + packages

	for _, platform := range packagePlatforms {
		t.Run(platform.target, func(t *testing.T) {
			t.Parallel()
			p := newUserProject(t)
			p.npmInstall(t, registry, platform.npm)
			installed := onlyMatch(t, p.path("node_modules/@murmurate/*"))
			wantDaemonFor(t, filepath.Join(installed, "bin", platform.program), platform.target)
			wantLicenses(t, installed)

			p.addVirtualEnv(t)
			for tag := range strings.FieldsSeq(platform.pip) {
				harness.StdoutOf(t, p.shell(pipInstall+" --platform "+tag+" --target "+tag))
				wantDaemonFor(t, p.path(tag+"/bin/"+platform.program), platform.target)
				wantLicenses(t, p.path(tag+"/*.dist-info/licenses"))
			}
		})
	}
	t.Run("npm elsewhere", func(t *testing.T) {
		t.Parallel()
		p := newUserProject(t)
		p.npmInstall(t, registry, "--os freebsd")
		harness.StdoutOf(t, p.shell(`node -e 'new (require("murmurate").Client)()'`))
		wantFailure(t, p.shell("npx murmurate serve"), "program was not found")
	})
	t.Run("npm client alone", func(t *testing.T) {
		t.Parallel()
		p := newUserProject(t)
		p.npmInstall(t, registry, "--omit=optional")
		// As after a global install, the command finds itself on PATH.
		testkit.Must(t, os.Symlink("node_modules/.bin/murmurate", p.path("murmurate")))
		wantFailure(t, p.shell("PATH=$PATH:$PWD murmurate serve"), "program was not found")
		wantFailure(t, p.shell("MURMURATE_BINARY=/ ./murmurate serve"), "not an executable file")

		other := standInDaemon(t, "other")
		wantPrinted(t, p.shell("PATH=$PATH:$PWD:"+filepath.Dir(other)+" murmurate"), "other")
		wantPrinted(t, p.shell("MURMURATE_BINARY="+other+" ./murmurate"), "other")
	})
	t.Run("pip elsewhere", func(t *testing.T) {
		t.Parallel()
		p := newUserProject(t).with("PYTHONPATH=site")
		p.addVirtualEnv(t)
		harness.StdoutOf(t, p.shell(pipInstall+" --platform macosx_11_0_arm64 --target site"))
		wantFailure(t, p.shell(printPythonDaemon), "program was not found")
		wantFailure(t, p.shell("MURMURATE_BINARY=/ "+printPythonDaemon), "not an executable file")

		other := standInDaemon(t, "other")
		wantPrinted(t, p.shell("PATH="+filepath.Dir(other)+" "+printPythonDaemon), other)
	})
	t.Run("pip client alone", func(t *testing.T) {
		t.Parallel()
		p := newUserProject(t)
		p.addVirtualEnv(t)
		harness.StdoutOf(t, p.shell("venv/bin/python -m pip wheel --no-binary murmurate murmurate --no-deps --no-build-isolation --find-links "+packages))
		wantSameWheel(t, onlyMatch(t, packages+"/*-any.whl"), onlyMatch(t, p.path("*-any.whl")))
	})
}

// The commands that deploy/packages/build prints install the daemon with no registry.
func TestDeployPackagesFromCheckout(t *testing.T) {
	harness.UntimedDeployment(t)
	out := filepath.Join(t.TempDir(), "my packages")
	printed := harness.StdoutOf(t, exec.Command("../../deploy/packages/build", "--out", out, "--binary", standInDaemon(t, "built here")))

	p := newUserProject(t)
	harness.StdoutOf(t, p.shell(regexp.MustCompile(`npm install .*\.tgz`).FindString(printed)))
	wantPrinted(t, p.shell("npx murmurate"), "built here")

	yarn := testkit.Value(filepath.Abs("../../contrib/npm/node_modules/.bin/yarn"))
	withYarn := newUserProject(t).with("YARN="+yarn, "OUT="+out)
	harness.StdoutOf(t, withYarn.shell(`"$YARN" add --offline "$OUT"/*.tgz`))
	wantPrinted(t, withYarn.shell("node_modules/.bin/murmurate"), "built here")

	p.addVirtualEnv(t)
	harness.StdoutOf(t, p.shell("venv/bin/python -m "+regexp.MustCompile(`pip install .*`).FindString(printed)+" --no-deps --target site"))
	daemon := harness.StdoutOf(t, p.shell("PYTHONPATH=site "+printPythonDaemon))
	wantPrinted(t, p.shell(daemon), "built here")
}

// packagesOfAllPlatforms returns the packages of the release in E2E_DIST.
// Without one, it packs stand-ins for the daemons, which take minutes to cross-compile.
func packagesOfAllPlatforms(t *testing.T) string {
	t.Helper()
	released := releaseSnapshot(t).packages()
	if os.Getenv("E2E_DIST") != "" {
		return released
	}
	dir := t.TempDir()
	testkit.Must(t, os.CopyFS(dir, os.DirFS(released)))
	for _, platform := range packagePlatforms {
		daemon := standInDaemon(t, platform.target)
		harness.Run(t, "", "node", "../../deploy/packages/npm.mjs", "daemon", dir, platform.target, daemon, "../../LICENSE")
		harness.Run(t, "", "python3", "../../deploy/packages/wheels.py", "daemon", dir, platform.target, daemon, "../../LICENSE")
	}
	return dir
}

// standInDaemon returns a program that prints text.
func standInDaemon(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "murmurate")
	testkit.Must(t, os.WriteFile(file, fmt.Appendf(nil, "#!/bin/sh\necho %s\n", text), 0o755))
	return file
}

func wantDaemonFor(t *testing.T, file, target string) {
	t.Helper()
	if os.Getenv("E2E_DIST") == "" {
		wantPrinted(t, exec.Command(file), target)
		return
	}
	info, err := buildinfo.ReadFile(file)
	testkit.Must(t, err)
	goos, goarch, _ := strings.Cut(target, "/")
	for _, setting := range []string{"GOOS=" + goos, "GOARCH=" + goarch} {
		if !strings.Contains(info.String(), setting) {
			t.Errorf("%s was not built with %s", file, setting)
		}
	}
}

func wantLicenses(t *testing.T, dir string) {
	t.Helper()
	onlyMatch(t, filepath.Join(dir, "LICENSE"))
	onlyMatch(t, filepath.Join(dir, "THIRD_PARTY_LICENSES"))
}

func wantPrinted(t *testing.T, cmd *exec.Cmd, want string) {
	t.Helper()
	got := harness.StdoutOf(t, cmd)
	if got != want {
		t.Errorf("%v printed %q, want %q", cmd, got, want)
	}
}

// wantSameWheel fails if pyproject.toml has something that deploy/packages/wheels.py leaves out.
func wantSameWheel(t *testing.T, released, builtByFlit string) {
	t.Helper()
	ours := testkit.Value(zip.OpenReader(released))
	defer ours.Close()
	flits := testkit.Value(zip.OpenReader(builtByFlit))
	defer flits.Close()

	// flit writes a later version of the metadata, with one more optional field.
	laterFormat := regexp.MustCompile(`(?m)^(Metadata-Version|Import-Name): .*\n`)
	for _, file := range flits.File {
		name := path.Base(file.Name)
		if name == "WHEEL" || name == "RECORD" {
			continue // WHEEL names its generator, and RECORD has the hash of WHEEL
		}
		got, err := fs.ReadFile(ours, file.Name)
		testkit.Must(t, err)
		want := testkit.Value(fs.ReadFile(flits, file.Name))
		if laterFormat.ReplaceAllString(string(got), "") != laterFormat.ReplaceAllString(string(want), "") {
			t.Errorf("wheels.py wrote %s as:\n%.1000s\nflit wrote:\n%.1000s", file.Name, got, want)
		}
	}
}
