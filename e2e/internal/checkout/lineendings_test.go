package checkout

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const repository = "../../.."

func write(t *testing.T, path, content string) {
	t.Helper()
	testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testkit.Must(t, os.WriteFile(path, []byte(content), 0o700))
}

func TestCloneWithAutocrlfHasTheSameBytes(t *testing.T) {
	program := harness.Find(t, "git")
	origin, clone := t.TempDir(), t.TempDir()
	git := func(args ...string) {
		t.Helper()
		settings := []string{"-c", "core.autocrlf=true", "-c", "user.name=Test", "-c", "user.email=test@example.com"}
		cmd := exec.Command(program, append(settings, args...)...)
		cmd.Dir = origin
		// In a hook, variables such as GIT_DIR would lead git to the real repository.
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "SYSTEMROOT=" + os.Getenv("SYSTEMROOT"), "GIT_CONFIG_NOSYSTEM=1"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}

	// None of these has a zero byte, so git would take each for text.
	const lf, crlf = "one\ntwo\n", "one\r\ntwo\r\n"
	files := map[string]string{
		".gitattributes":                    harness.ReadFile(t, filepath.Join(repository, ".gitattributes")),
		".ci/run":                           lf,
		"VERSION":                           lf,
		"node.go":                           lf,
		"docs/README.md":                    lf,
		"config/testdata/page.md":           lf,
		"config/testdata/windows.yaml":      crlf,
		"compat/testdata/release/mixed.log": lf + crlf,
		"deploy/release.pgo":                crlf,
		"examples/quotas.backup":            crlf,

		"observe/dashboard/static/lib/library/LICENSE": crlf,
	}
	for name, content := range files {
		write(t, filepath.Join(origin, name), content)
	}
	git("init")
	git("add", ".")
	git("commit", "-m", "add the samples")
	git("clone", ".", clone)

	for name, want := range files {
		if got := harness.ReadFile(t, filepath.Join(clone, name)); got != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}
