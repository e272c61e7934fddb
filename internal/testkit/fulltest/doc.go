// Package fulltest separates the quick test run from the full one.
//
// A plain "go test ./..." is the quick run: it skips slow tests and tries fewer
// seeds and cases. With FULL_TESTS=1 in the environment, as in CI, nothing is
// left out. The same holds for a run that asks for something specific, with -run
// or with a flag that the tests define, such as -seeds or -update.
package fulltest
