// Package membership tracks which nodes are in the cluster.
//
// Applications do not need this package, and its names can change in any release.
//
// [Start] joins memberlist gossip through the seeds, which a [Resolver] looks up. When a member appears, restarts
// or leaves, the [Membership] merges that into the placement (the announced
// owners), opens or closes the session to it, and publishes a new [cluster.View].
// It also detects name conflicts, evicts members that stay unreachable, and reports
// readiness. A node whose peers reject its changed settings ([Change]) does not become ready.
//
// A boot is one run of a node's process. Each boot of an ID has its own name in gossip
// and a higher incarnation than the one before.
//
// Views converge, but two nodes can hold different ones at the same time. A View
// alone therefore gives no right to decide for a key; that is the job of ownership.
package membership
