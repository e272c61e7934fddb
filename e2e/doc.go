// Package e2e tests the built program: real processes on loopback, joined by
// real gossip, asked over HTTP, killed with signals.
//
// The tests need nothing but Go. A few run by default, the others with FULL_TESTS=1,
// and -short leaves them out.
// Those of servers that are not installed (nginx, Caddy, HAProxy) are
// skipped, unless the environment has CI=true; so are those that cut networks, which
// need root, iproute2 and nftables, and TestUpgrade, which builds an earlier release
// from the git history. Those in the folder long take minutes and run on their own.
package e2e
