package testkit

import (
	"flag"
	"os"
	"strings"
	"testing"
)

// variable has no MURMURATE_ prefix, because nodes would read it as a setting.
const variable = "FULL_TESTS"

// FullOnly skips the test unless this is a full run.
func FullOnly(t testing.TB) {
	t.Helper()
	if !isFullRun(os.Getenv(variable), flag.CommandLine) {
		t.Skip("slow: set " + variable + "=1, or name the test with -run")
	}
}

// Pick returns full in a full run, and quick otherwise. Call it from a test, not
// from an initializer: before the tests start, flags are not parsed and the test
// cache does not record which environment variables are read.
func Pick[T any](quick, full T) T {
	if isFullRun(os.Getenv(variable), flag.CommandLine) {
		return full
	}
	return quick
}

func isFullRun(value string, flags *flag.FlagSet) bool {
	full := value != "" && value != "0"
	flags.Visit(func(f *flag.Flag) {
		if f.Name == "test.run" || !strings.HasPrefix(f.Name, "test.") {
			full = true
		}
	})
	return full
}
