package testkit

import (
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	rootModule = "github.com/murmurate/murmurate"

	// defaultTimeout is what "go test" passes to a test binary unless -timeout is given.
	defaultTimeout = "10m0s"
)

var (
	// startEnvironment is the environment before any test has changed it.
	startEnvironment = os.Environ()

	// testVariable matches the environment variables that change what a test does.
	testVariable = regexp.MustCompile(`^(` + FullVariable + `|E2E_\w+|TESTCLUSTER_SEED|CI|GOARCH)$`)

	// plainWord matches the words that a shell takes literally.
	plainWord = regexp.MustCompile(`^[\w./,:=+-]+$`)

	// loggingTests holds the running tests that will log their command. Its keys are names,
	// because a test gets another *testing.T in each synctest bubble.
	loggingTests sync.Map
)

// LogCommandOnFailure makes the test, if it fails, log the shell command that repeats it from the
// repository's root. Further calls for the same test do nothing, and neither does a call for a
// benchmark. A test that panics or exceeds -timeout logs no command.
func LogCommandOnFailure(t testing.TB) {
	t.Helper()
	if _, isBenchmark := t.(*testing.B); isBenchmark {
		return
	}
	if _, seen := loggingTests.LoadOrStore(t.Name(), true); seen {
		return
	}
	t.Cleanup(func() {
		t.Helper()
		loggingTests.Delete(t.Name())
		if !t.Failed() {
			return
		}
		if build, ok := debug.ReadBuildInfo(); ok {
			t.Log("repeat with:", repeatCommand(build, t.Name()))
		}
	})
}

func repeatCommand(build *debug.BuildInfo, name string) string {
	words := testVariables()
	words = append(words, "go", "test")
	for _, argument := range slices.Concat(buildArguments(build), runArguments(name)) {
		words = append(words, shellQuote(argument))
	}
	return strings.Join(words, " ")
}

// testVariables returns a shell assignment for each test variable that is set.
func testVariables() []string {
	var assignments []string
	for _, entry := range startEnvironment {
		name, value, _ := strings.Cut(entry, "=")
		if value != "" && testVariable.MatchString(name) {
			assignments = append(assignments, name+"="+shellQuote(value))
		}
	}
	slices.Sort(assignments)
	return assignments
}

// buildArguments returns the arguments with which "go test" builds the same test binary.
func buildArguments(build *debug.BuildInfo) []string {
	var arguments []string
	if dir, nested := strings.CutPrefix(build.Main.Path, rootModule+"/"); nested {
		arguments = append(arguments, "-C", dir)
	}
	for _, setting := range build.Settings {
		switch setting.Key {
		case "-race":
			arguments = append(arguments, "-race")
		case "-tags":
			arguments = append(arguments, "-tags", setting.Value)
		}
	}
	importPath := strings.TrimSuffix(build.Path, ".test")
	return append(arguments, "."+strings.TrimPrefix(importPath, build.Main.Path))
}

// runArguments returns the arguments with which "go test" runs the named test as it runs now.
func runArguments(name string) []string {
	arguments := []string{"-count", "1", "-run", narrowPattern(testFlag("run"), name)}
	if skip := testFlag("skip"); skip != "" {
		arguments = append(arguments, "-skip", skip)
	}
	if testing.Short() {
		arguments = append(arguments, "-short")
	}
	if timeout := testFlag("timeout"); timeout != defaultTimeout {
		arguments = append(arguments, "-timeout", timeout)
	}
	if own := ownFlags(); len(own) > 0 {
		// Without -args, "go test" would take a flag such as -trace for its own.
		arguments = append(arguments, "-args")
		arguments = append(arguments, own...)
	}
	return arguments
}

func shellQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
