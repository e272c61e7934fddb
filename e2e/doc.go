// Package e2e holds the tests of the built program: real processes on loopback, joined by
// real gossip, called over the network and killed with signals.
//
// The folders core, clients, deploy, upgrade and faults each belong to the lane of .ci/run with
// that name, and share internal/harness. The jobs of long/run have the tests that take too long
// for a lane, including all those in the folders clocks, kubernetes and years.
// The module in routers tests the middleware in other projects' routers.
// CONTRIBUTING.md has the commands.
package e2e
