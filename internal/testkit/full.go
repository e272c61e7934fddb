package testkit

import (
	"flag"
	"os"
	"strings"
	"testing"
)

// FullVariable is the environment variable that selects the full run. It has no MURMURATE_
// prefix, because nodes would read it as a setting.
const FullVariable = "FULL_TESTS"

// FullOnly skips the test unless this is a full run, or -run or -fuzz selects the test itself.
// Selecting its parent is not enough, so a quick test has the same subtests when it runs alone.
// FullOnly calls [LogCommandOnFailure].
func FullOnly(t testing.TB) {
	t.Helper()
	selected := selects(testFlag("run"), t.Name()) || selects(testFlag("fuzz"), t.Name())
	if !selected && !isFullRun() {
		t.Skipf("slow: set %s=1, or select it with -run %s", FullVariable, shellQuote(exactPattern(t.Name())))
	}
	LogCommandOnFailure(t)
}

// Pick returns full in a full run, and quick otherwise, whether or not -run selects the test.
// It calls [LogCommandOnFailure].
func Pick[T any](t testing.TB, quick, full T) T {
	t.Helper()
	LogCommandOnFailure(t)
	if isFullRun() {
		return full
	}
	return quick
}

// isFullRun is also true if one of the package's own flags is set, because the quick run would
// ignore a flag such as -seeds, and -update would miss the files of skipped tests.
func isFullRun() bool {
	value := os.Getenv(FullVariable)
	requested := value != "" && value != "0"
	return requested || len(ownFlags()) > 0
}

// ownFlags returns the flags that are set and do not belong to package testing, as -name=value.
func ownFlags() []string {
	var own []string
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			own = append(own, "-"+f.Name+"="+f.Value.String())
		}
	})
	return own
}

// testFlag returns the value of a flag of package testing.
func testFlag(name string) string {
	return flag.Lookup("test." + name).Value.String()
}
