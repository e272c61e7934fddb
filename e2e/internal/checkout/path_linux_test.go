package checkout

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// pinned gives the environment that each program must come from.
var pinned = map[string]string{
	"helm": "kubernetes", "helm3": "helm3", "kube-apiserver": "kubernetes", "kube-controller-manager": "kubernetes",
	"goreleaser": "release", "actionlint": "release", "docker-compose": "release", "shellcheck": "release",
	"ruff": "python", "mypy": "python", "pytest": "python", "uvicorn": "python",
	"redis-server": "redis", "redis-cli": "redis", "python3": "redis",
	"traefik": "traefik",
}

// unpinned are programs that an environment may have as dependencies.
var unpinned = []string{"openssl", "curl", "python", "pip", "tput", "zstd"}

// fakeMicromamba puts all of PROGRAMS into each environment. Each prints the environment's name.
const fakeMicromamba = `#!/bin/sh
while [ "$1" != -p ]; do shift; done
mkdir -p "$2/bin"
for name in $PROGRAMS; do
  printf '#!/bin/sh\necho %s\n' "${2##*-}" >"$2/bin/$name"
  chmod +x "$2/bin/$name"
done
`

func TestPinnedProgramsWinAndTheirDependenciesDoNot(t *testing.T) {
	bash := harness.Find(t, "bash")
	runner, cache := t.TempDir(), t.TempDir()
	programs := slices.Clone(unpinned)
	for name := range pinned {
		programs = append(programs, name)
	}
	for _, name := range programs {
		write(t, filepath.Join(runner, name), "#!/bin/sh\necho runner\n")
	}
	write(t, filepath.Join(runner, "micromamba"), fakeMicromamba)
	write(t, filepath.Join(runner, "apt-get"), "#!/bin/sh\n")

	run := func(script string) string {
		t.Helper()
		cmd := exec.Command(bash, "-ec", script)
		cmd.Dir = repository
		cmd.Env = []string{"PATH=" + runner + ":" + os.Getenv("PATH"), "XDG_CACHE_HOME=" + cache, "PROGRAMS=" + strings.Join(programs, " ")}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	wantFrom := func(name, want string) {
		t.Helper()
		if got := run("source .ci/path; " + name); got != want {
			t.Errorf("%s comes from %s, want %s", name, got, want)
		}
	}

	run(".ci/install gateways python release kubernetes")
	wantFrom("python3", "runner") // only the group redis pins it

	run(".ci/install redis")
	for name, environment := range pinned {
		wantFrom(name, environment)
	}
	for _, name := range unpinned {
		wantFrom(name, "runner")
	}
}
