// Package testkit has the helpers that tests of several packages share.
//
// A plain "go test ./..." is the quick run: it skips the tests that call [FullOnly], and [Pick]
// gives it fewer seeds and cases. With FULL_TESTS=1 in the environment, as in CI, nothing is
// left out. The same holds for a run with a flag that the tests define, such as -seeds or -update.
// Selecting a test with -run keeps it from being skipped, but does not change its size. If a test
// that calls either function fails, it logs the command that repeats it.
//
// [Main] fails a package's tests if they leave goroutines behind.
package testkit
