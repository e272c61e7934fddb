// Package integration tests whole nodes and clusters through the public API, on
// loopback or on the virtual time of package testcluster. It also has the benchmarks
// of a node. It exports nothing.
package integration
