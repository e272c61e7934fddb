// Package testcluster runs whole clusters inside the test process, on virtual time
// and over an in-memory network that the test can break.
//
//	func TestSignup(t *testing.T) {
//		testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
//			d, err := c.Node("n1").Allow(t.Context(), "api", "user:42")
//			...
//			time.Sleep(time.Minute) // takes no time
//		}, policies...)
//	}
//
// [Run] creates a testing/synctest bubble and starts a [Cluster] in it. The nodes
// run the production code; only the network is simulated. Inside the bubble,
// time.Sleep, timers and deadlines use virtual time, which advances when every
// goroutine is blocked. [Lone] does the same for a single node without a network.
//
// Nodes can be stopped, killed, powered off, paused, stalled and throttled,
// and started again with their old disk or an empty one, under their old name
// or a new one. End a node with [Cluster.Stop] or [Cluster.Kill]: a node that the
// application closes itself still counts as running. The network can be split between
// nodes or zones, silently or by a firewall that rejects connections. It can also
// delay, lose and duplicate packets.
//
// Code that only consumes decisions needs no cluster. [Allowing], [Denying] and
// [Scripted] return a fake [Limiter] that gives preset answers and records its calls.
//
// On virtual time, the same [Options.Seed] gives the same member IDs, and the same
// faults for the same traffic. The order in which goroutines run and the timing of
// gossip are not repeatable, so replay a failure with -count.
//
// Virtual time is not free, because a cluster keeps gossiping and sending
// heartbeats. For three nodes, an hour costs a few seconds of CPU time and a day
// more than a minute. A lone node is idle, so a month costs less than a second.
// The race detector makes both at least ten times slower.
package testcluster
