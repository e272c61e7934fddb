package testkit

import (
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

func TestLoggedCommandRepeatsTheTest(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	DependOnRepository(t)
	const goTest = "go test ./internal/testkit/testdata/failing"
	cases := []struct{ name, command, want string }{
		{"quick run", goTest, "small"},
		{"full run", "FULL_TESTS=1 " + goTest + " -run Quick", "large; slow subtest"},
		{"selected subtest", goTest + " -run Quick/slow", "small; slow subtest"},
		{"skipped subtest", goTest + " -run Quick -skip Quick/slow -args -trace=x", "large"},
		{
			"settings",
			`E2E_TEXT="it's *" TESTCLUSTER_SEED=7 ` + goTest + ` -tags extra,other -short -run Slow -args -trace '$a b'`,
			"true true it's * 7 $a b",
		},
	}
	for _, c := range Pick(t, cases[:1], cases) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			logged := runFailing(t, c.command, c.want)
			again := runFailing(t, logged, c.want)
			if again != logged {
				t.Errorf("%s\nlogged another command:\n%s", logged, again)
			}
		})
	}
}

// runFailing runs a shell command in the repository's root, checks what its tests say they
// ran, and returns the one command that they log.
func runFailing(t *testing.T, command, want string) string {
	t.Helper()
	shell := exec.CommandContext(t.Context(), "sh", "-c", command)
	shell.Dir = "../.."
	shell.Env = append(os.Environ(), FullVariable+"=", "GOFLAGS=-v -vet=off")
	out, err := shell.CombinedOutput()
	if err == nil {
		t.Fatalf("%s passed:\n%s", command, out)
	}
	if got := strings.Join(textsAfter(out, "ran: "), "; "); got != want {
		t.Fatalf("%s ran %q, want %q:\n%s", command, got, want, out)
	}
	logged := textsAfter(out, "repeat with: ")
	if len(logged) != 1 {
		t.Fatalf("%s logged %d commands, want 1:\n%s", command, len(logged), out)
	}
	return logged[0]
}

// textsAfter returns the rest of each line that contains marker.
func textsAfter(out []byte, marker string) []string {
	var texts []string
	for line := range strings.Lines(string(out)) {
		if _, text, found := strings.Cut(line, marker); found {
			texts = append(texts, strings.TrimSpace(text))
		}
	}
	return texts
}

func TestCommandForANestedModuleWithTheRaceDetector(t *testing.T) {
	got := buildArguments(&debug.BuildInfo{
		Path:     rootModule + "/contrib/echo.test",
		Main:     debug.Module{Path: rootModule + "/contrib/echo"},
		Settings: []debug.BuildSetting{{Key: "-compiler", Value: "gc"}, {Key: "-race", Value: "true"}},
	})
	want := []string{"-C", "contrib/echo", "-race", "."}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
