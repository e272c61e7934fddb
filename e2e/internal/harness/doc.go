// Package harness starts the real program for the end-to-end tests, and calls it.
//
// A test starts one process with [Start], or several that join each other with [StartCluster].
// It sends calls with a [Load], causes a fault with a signal or a Bridge, and judges the answers
// that its callers got. [Traffic] is a ready-made load of checks that keeps those books.
// Everything that a test has started ends with the test.
//
// The package of the test must be a folder directly below e2e, and its TestMain must call [Main].
package harness
